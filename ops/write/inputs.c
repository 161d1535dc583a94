#include "ops/write/inputs.h"
#include "worker/ingest/arrow_spool.h"
#include "worker/ingest/column_types.h"
#include "worker/ingest/odd_rows.h"
#include <string.h>

typedef struct spool_target {
    const op_call *call;
    pf_scratch *scratch;
} spool_target;

static sluice_status append_scratch(void *context, const void *bytes, size_t length, sluice_error *err)
{
    const spool_target *target = context;
    PF_TRY(op_check_cancelled(target->call, err));
    return pf_scratch_append(target->scratch, bytes, length, err);
}

sluice_status op_spool(const op_call *call, struct ArrowArrayStream *stream, pf_scratch **ret_scratch,
                       sluice_error *err)
{
    uint64_t rows = 0;
    PF_TRY(pf_scratch_open(ret_scratch, err));
    return wk_arrow_spool(stream, append_scratch, &(spool_target){call, *ret_scratch}, &rows, err);
}

static size_t measure_items(const op_value *list)
{
    size_t bytes = 0;

    for (uint64_t i = 0; i < list->number; i++)
        bytes += strlen(list->items[i]) + 1;
    return bytes;
}

/* Writes the items to *room, with line feeds between them, and advances it. NULL without items. */
static const char *join_items(const op_value *list, char **room)
{
    const char *joined = list->number > 0 ? *room : NULL;

    for (uint64_t i = 0; i < list->number; i++) {
        *room = mempcpy(*room, list->items[i], strlen(list->items[i]));
        *(*room)++ = i + 1 < list->number ? '\n' : '\0';
    }
    return joined;
}

static sluice_status check_items(const op_call *call, sluice_error *err)
{
    const op_value *nulls = op_arg(call, "null"), *types = op_arg(call, "type");

    for (uint64_t i = 0; i < nulls->number; i++)
        if (strchr(nulls->items[i], '\n'))
            return pf_fail(err, SLUICE_USAGE, "the null token holds a delimiter or a line end");
    for (uint64_t i = 0; i < types->number; i++) {
        if (wk_is_type_item(types->items[i]))
            continue;
        pf_fail_private(err, SLUICE_USAGE, "--type is not TYPE.COLUMN=KIND", "--type %s: expected TYPE.COLUMN=KIND",
                        types->items[i]);
        pf_hint(
            err,
            "KIND is a type as in a header row, such as string, int64, float64, date or 'date{format:%%d/%%m/%%Y}'");
        return SLUICE_USAGE;
    }
    return SLUICE_OK;
}

/* `storage` holds the array, then the items of --null and --type, and then the names of the types. */
static sluice_status list_inputs(const op_call *call, bool untyped, co_load_options *options, pf_buffer *storage,
                                 sluice_error *err)
{
    const op_value *words = op_arg(call, "inputs");
    size_t count = words->number + call->input_count, bytes = (count + 1) * sizeof(co_load_input);
    PF_TRY(check_items(call, err));
    bytes += measure_items(words) + measure_items(op_arg(call, "null")) + measure_items(op_arg(call, "type"));
    PF_TRY(pf_buffer_reserve(storage, bytes, err));
    co_load_input *input = (co_load_input *)(void *)storage->data;
    char *name = (char *)(input + count);
    options->dialect.null_token = join_items(op_arg(call, "null"), &name);
    options->dialect.stated_types = join_items(op_arg(call, "type"), &name);
    options->inputs = input;
    options->input_count = (uint32_t)count;
    for (uint64_t i = 0; i < words->number; i++) {
        const char *word = words->items[i], *equals = strchr(word, '=');
        if (untyped && op_is_untyped(word)) {
            *input++ = (co_load_input){.type = "", .path = word};
            continue;
        }
        if (!equals || equals == word || !equals[1]) {
            pf_fail_private(err, SLUICE_USAGE, "an input is not TYPE=FILE", "\"%s\" is not TYPE=FILE", word);
            pf_hint(err, "for example: Person=people.csv; - is standard input");
            return SLUICE_USAGE;
        }
        *input++ = (co_load_input){.type = name, .path = equals + 1};
        name = mempcpy(name, word, (size_t)(equals - word));
        *name++ = '\0';
    }
    for (uint32_t i = 0; i < call->input_count; i++) {
        const op_input *given = &call->inputs[i];
        *input++ = (co_load_input){
            .type = given->type, .path = given->path, .scratch = given->arrow, .format = given->arrow ? "arrow" : NULL};
    }
    return SLUICE_OK;
}

/* The --encoding that names no input. imp_assign_encodings takes the others. */
static sluice_status read_common_encoding(const op_call *call, wk_dialect *dialect, sluice_error *err)
{
    const op_value *words = op_arg(call, "encoding");

    for (uint64_t i = 0; i < words->number; i++) {
        if (strchr(words->items[i], '='))
            continue;
        if (dialect->encoding)
            return pf_fail(err, SLUICE_USAGE, "--encoding is given twice for all inputs");
        dialect->encoding = words->items[i];
    }
    return SLUICE_OK;
}

sluice_status op_read_inputs(op_call *call, bool untyped, co_load_options *options, pf_buffer *storage,
                             sluice_error *err)
{
    if (op_given(call, "columns") && !op_given(call, "no-header")) {
        pf_fail(err, SLUICE_USAGE, "--columns requires --no-header");
        pf_hint(err, "it names the columns of a file without a header row; in one with a header row, --ignore-unknown "
                     "skips those that are not in the schema");
        return SLUICE_USAGE;
    }
    if (op_number(call, "skip-lines") > UINT32_MAX)
        return pf_fail(err, SLUICE_USAGE, "--skip-lines is too large");
    options->ignore_unknown = op_given(call, "ignore-unknown");
    options->dialect = (wk_dialect){
        .delimiter = (char)op_number(call, "delimiter"),
        .quote = (char)op_number(call, "quote"),
        .escape = (char)op_number(call, "escape"),
        .no_quote = op_given(call, "quote") && !op_number(call, "quote"),
        .skip_lines = (uint32_t)op_number(call, "skip-lines"),
        .comment = (char)op_number(call, "comment"),
        .short_rows = op_given(call, "short-rows"),
        .may_repeat_header = op_field_index(call->op, "allow") >= 0 && op_allows(call, OP_WARN_HEADER_DOUBTFUL),
        .trim = op_given(call, "trim"),
        .spelling = {.date_format = op_text(call, "date-format"), .decimal_comma = op_given(call, "decimal-comma")},
        .quoted_nulls = op_given(call, "quoted-nulls"),
        .no_header = op_given(call, "no-header"),
        .header_first_only = op_number(call, "header") == 1,
        .columns = op_text(call, "columns"),
        .format = op_text(call, "format")};
    if (op_field_index(call->op, "allow") >= 0 && op_refuses(call, OP_WARN_HEADER_DOUBTFUL))
        options->dialect.refused_oddities |= WK_ODD_WORDS | WK_ODD_TOP;
    if (op_field_index(call->op, "allow") >= 0 && op_refuses(call, OP_WARN_READING_DOUBTFUL))
        options->dialect.refused_oddities |= WK_ODD_FOOTER;
    options->dialect.accepted_oddities = WK_ODD_ANY & ~options->dialect.refused_oddities;
    if (op_refuses(call, OP_WARN_EXPORT_MISMATCH))
        options->dialect.accepted_oddities &= ~(unsigned)WK_ODD_MARK;
    PF_TRY(read_common_encoding(call, &options->dialect, err));
    options->progress_context = options->reject_context = call;
    options->progress = op_on_progress;
    options->reject = op_on_reject;
    options->cancelled = call->cancelled ? op_on_cancelled : NULL;
    return list_inputs(call, untyped, options, storage, err);
}
