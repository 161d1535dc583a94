/*
 * The reader of LOAD CSV (query/run/csv_reader.h): the loader's record reader, on files below the import directory.
 *
 * A statement may run several times, and each run reads the file as it is then. A file that changes while it is open is
 * INPUT_CHANGED. Each record enters the outcome's digest, so neither a transaction nor a retry mistakes other records for
 * those of an earlier run.
 */
#include "worker/ingest/csv.h"
#include "adapters/query/statement.h"
#include "platform/files/confined.h"
#include "platform/files/decode.h"
#include "platform/percent.h"
#include "store/format/utf8.h"
#include "worker/ingest/header_rows.h"
#include "worker/ingest/row_watch.h"
#include "worker/ingest/tidy.h"
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#define PIECE_BYTES ((size_t)256 << 10)
#define HEAD_BYTES  8192u /* in which the first line is expected to end */

struct qy_csv {
    ad_run *run;
    char *name;
    pf_input *input;
    pf_input_identity identity;
    pf_scratch *converted; /* what `source` reads in place of the input; or NULL */
    wk_source source;
    wk_lexer lexer, unescaper; /* the second makes a field's text */
    wk_csv *records;
    wk_dialect dialect;
    wk_input searched; /* for odd rows */
    wk_header_watch header;
    wk_row_watch rows;
    const char *oddity; /* of the latest record; or NULL */
    char cause[WK_FAULT_TEXT + 32];
};

/* Turns "file:///a%20b.csv" into "a b.csv", in place. A name without a scheme stays as it is. */
static sluice_status decode_name(char *name, sluice_error *err)
{
    const bool is_file = strncasecmp(name, "file:", 5) == 0;
    const size_t slashes = is_file ? strspn(name + 5, "/") : 0;
    if (is_file ? slashes == 2 : strstr(name, "://") != NULL) {
        const sluice_status status =
            qy_fail(err, QY_UNSUPPORTED, "NotImplemented", "LOAD CSV from a host is not supported");
        pf_hint(err, "put the file into the import directory, and write 'file:///NAME'");
        return status;
    }
    if (!is_file)
        return SLUICE_OK;
    const char *path = name + 5 + slashes;
    const size_t length = pf_percent_decode(path, strlen(path), PF_PERCENT_KEEP_NUL, name);
    name[length] = '\0';
    return SLUICE_OK;
}

static sluice_status read_piece(void *context, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                sluice_error *err)
{
    const qy_csv *file = context;
    PF_TRY(file->converted ? pf_scratch_read_at(file->converted, offset, bytes, length, ret_got, err)
                           : pf_input_read_at(file->input, offset, bytes, length, ret_got, err));
    PF_TRY(qy_spend(file->run->graph, *ret_got / QY_STEP_BYTES, err));
    return pf_input_check(file->input, &file->identity, err);
}

typedef struct conversion {
    qy_csv *file;
    uint64_t taken;
    pf_scratch *result;
} conversion;

static sluice_status take_bytes(void *context, void *bytes, size_t length, size_t *ret_got, sluice_error *err)
{
    conversion *c = context;
    PF_TRY(read_piece(c->file, c->taken, bytes, length, ret_got, err));
    c->taken += *ret_got;
    return SLUICE_OK;
}

static sluice_status give_bytes(void *context, const void *bytes, size_t length, sluice_error *err)
{
    const conversion *c = context;
    PF_TRY(qy_spend(c->file->run->graph, length / QY_STEP_BYTES, err));
    return pf_scratch_append(c->result, bytes, length, err);
}

/* Replaces the source by a temporary copy that is unpacked, or tidied as the dialect asks. */
static sluice_status convert(qy_csv *file, wk_packing packing, const wk_dialect *dialect, sluice_error *err)
{
    conversion c = {.file = file};
    if (packing == WK_PACKING_NONE && !wk_needs_tidying(WK_FORMAT_CSV, dialect))
        return SLUICE_OK;
    PF_TRY(pf_scratch_open(&c.result, err));
    const sluice_status status =
        wk_tidy(packing, WK_FORMAT_CSV, dialect, &(wk_flow){&c, file->name, take_bytes, .give = give_bytes}, err);
    pf_scratch_close(file->converted);
    file->converted = c.result;
    file->source.size = pf_scratch_bytes(c.result);
    return status;
}

/* Each step looks at the result of the one before it. The loader's other guesses would change what a statement reads. */
static sluice_status make_plain(qy_csv *file, wk_packing packing, wk_dialect dialect, sluice_error *err)
{
    char head[HEAD_BYTES];
    size_t length = 0;
    PF_TRY(convert(file, packing, &dialect, err));
    PF_TRY(read_piece(file, 0, head, sizeof head, &length, err));
    dialect.encoding = pf_choose_encoding(head, length, NULL);
    if (dialect.encoding) {
        PF_TRY(convert(file, WK_PACKING_NONE, &dialect, err));
        PF_TRY(read_piece(file, 0, head, sizeof head, &length, err));
    }
    dialect.encoding = NULL;
    dialect.cr_lines = !dialect.escape && length > 0 && memchr(head, '\r', length - 1) && !memchr(head, '\n', length);
    return convert(file, WK_PACKING_NONE, &dialect, err);
}

/* As in Neo4j, the escape acts only inside quotes, and only on a quote or on itself. So paths such as C:\dir stay intact. */
static void make_lexers(qy_csv *file, const wk_dialect *dialect)
{
    wk_lexer *lexer = &file->lexer, *unescaper = &file->unescaper;
    wk_lexer_make(lexer, dialect);
    for (wk_lex_state state = 0; state < WK_LEX_STATES; state++)
        if (!wk_lex_is_open(state))
            lexer->step[state][WK_CLASS_ESCAPE] = lexer->step[state][WK_CLASS_OTHER];
    *unescaper = *lexer;
    unescaper->class_of[lexer->delimiter] = unescaper->class_of['\r'] = unescaper->class_of['\n'] = WK_CLASS_OTHER;
}

static sluice_status open_file(void *context, qy_value name, char delimiter, char escape, qy_csv **ret_file,
                               sluice_error *err)
{
    ad_run *run = context;
    const uint64_t memory = run->statement->options.memory_bytes;
    wk_csv_start start = {
        .line = 1, .piece = PIECE_BYTES, .fields = WK_FIELDS_MAX, .record_max = memory < WK_RECORD_MAX ? memory : 0};
    wk_dialect dialect;
    wk_packing packing;
    if (memchr(name.text, '\0', name.length))
        return pf_fail(err, SLUICE_USAGE, "the name of a file cannot contain U+0000");
    PF_TRY(PF_NEW(*ret_file, 1, err));
    qy_csv *file = *ret_file;
    file->run = run;
    if (!(file->name = strndup(name.text, name.length)))
        return pf_fail_memory(err);
    PF_TRY(decode_name(file->name, err));
    PF_TRY(pf_input_open_below(run->statement->import_directory, file->name, &file->input, err));
    PF_TRY(pf_input_identify(file->input, &file->identity, err));
    PF_TRY(wk_dialect_resolve(&(wk_dialect){.delimiter = delimiter, .escape = escape, .format = "csv"}, file->name,
                              &dialect, &(wk_format){0}, &packing, err));
    file->source = (wk_source){.context = file, .size = file->identity.size, .read = read_piece};
    PF_TRY(make_plain(file, packing, dialect, err));
    make_lexers(file, &dialect);
    PF_TRY(wk_source_skip_mark(&file->source, &start.offset, err));
    file->dialect = dialect;
    file->dialect.short_rows = true;
    file->searched =
        (wk_input){.source = file->source, .mark = start.offset, .lexer = file->lexer, .dialect = &file->dialect};
    return wk_csv_open(&file->lexer, &file->source, &start, &file->records, err);
}

static const char *find_fault(const wk_record *record)
{
    unsigned flags = 0;
    for (uint32_t i = 0; i < record->kept; i++)
        flags |= record->fields[i].flags;
    return !st_utf8_is_valid((const char *)record->text, record->length)
               ? "the text is not UTF-8; convert or unpack the file"
           : record->unclosed             ? "a quote is never closed"
           : record->count > record->kept ? "the record has too many fields"
           : flags & WK_FIELD_JUNK
               ? "text follows a closing quote; inside quotes, write a quote twice, or add ESCAPE '\\\\' for \\\""
           : flags & WK_FIELD_BARE_CR ? "a carriage return is outside quotes; end lines with LF or CR LF"
                                      : NULL;
}

static bool is_blank(const wk_record *record)
{
    for (const wk_field *field = record->fields; field < record->fields + record->kept; field++)
        for (size_t i = 0; i < field->length; i++)
            if (record->text[field->start + i] != ' ' && record->text[field->start + i] != '\t')
                return false;
    return !memchr(record->text, '"', record->length);
}

/* Before the fields are resolved. */
static sluice_status watch_record(qy_csv *file, const wk_record *record, sluice_error *err)
{
    unsigned flag;

    PF_TRY(wk_watch_row(&file->rows, record, &flag, err));
    file->oddity = flag ? wk_describe_odd_row(flag) : NULL;
    if (record->number == 0)
        wk_header_watch_begin(&file->header, record);
    else if (file->header.count > 1 && is_blank(record))
        file->oddity = "this row has no values; remove it";
    else if (wk_is_header_row(&file->header, record))
        file->oddity = "this row repeats the header row, or begins another table; remove it";
    return SLUICE_OK;
}

static sluice_status next_record(qy_csv *file, qy_context *cx, qy_value *ret_fields)
{
    wk_record *record = NULL;
    qy_value *fields;
    *ret_fields = qy_null();
    PF_TRY(wk_csv_next(file->records, &record, cx->err));
    if (!record)
        return SLUICE_OK;
    const char *fault = find_fault(record);
    if (fault)
        return pf_fail_private(cx->err, SLUICE_INPUT_SYNTAX, fault, "%s:%" PRIu64 ": %s", file->name, record->line,
                               fault);
    PF_TRY(watch_record(file, record, cx->err));
    file->run->records += ad_chain(record->number, pf_xxh64_of(record->text, record->length));
    PF_TRY(PF_ARENA_NEW(cx->arena, fields, record->kept, cx->err));
    for (uint32_t i = 0; i < record->kept; i++) {
        size_t length = 0;
        const char *text = wk_csv_text(&file->unescaper, record, i, &length);
        fields[i] = length || record->fields[i].flags & WK_FIELD_QUOTED ? qy_string(text, length) : qy_null();
    }
    return qy_list(cx, fields, record->kept, ret_fields);
}

static uint64_t find_line(const qy_csv *file)
{
    uint64_t number, line;
    wk_csv_place(file->records, &number, &line);
    return line;
}

static sluice_status find_odd_row(qy_csv *file, const char **ret_cause, sluice_error *err)
{
    uint64_t number, line;
    wk_odd_row odd;

    wk_csv_place(file->records, &number, &line);
    *ret_cause = file->oddity;
    if (number == 0) {
        wk_row_watch_begin(&file->rows, &file->searched, WK_ODD_ANY);
        PF_TRY(
            wk_find_odd_row(&(wk_odd_search){&file->searched, true, .kinds = WK_ODD_ANY & ~WK_ODD_TITLE}, &odd, err));
        if (odd.kind) {
            line = odd.line;
            *ret_cause = odd.text;
        }
    }
    if (*ret_cause) {
        (void)snprintf(file->cause, sizeof file->cause, "%" PRIu64 ": %s", line, *ret_cause);
        *ret_cause = file->cause;
    }
    return SLUICE_OK;
}

static void close_file(qy_csv *file)
{
    if (!file)
        return;
    wk_csv_close(file->records);
    wk_row_watch_end(&file->rows);
    pf_scratch_close(file->converted);
    pf_input_close(file->input);
    free(file->name);
    free(file);
}

qy_csv_reader ad_csv_reader(ad_run *run)
{
    return (qy_csv_reader){open_file, next_record, find_line, find_odd_row, close_file, run};
}
