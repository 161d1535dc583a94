/*
 * What a sync does with a stored value for which its record has no column or member.
 *
 *   | property                                              | the value                                  |
 *   | named by --keep                                       | is kept                                    |
 *   | a vector P and the string P_source, as `embed` writes | both are kept, unless the record gives one |
 *   | any other                                             | becomes the default or null, and is named  |
 *
 * P_source is a hash of the embedded text. It stays when that text changes, so the next `embed` finds the row.
 * A kept property that no record gives is left out of the fingerprints, so it costs nothing for unchanged rows.
 */
#include "adapters/load/load_sync.h"
#include "store/arrow/bits.h"
#include "store/read/row_cursor.h"
#include "store/schema/extra.h"
#include "store/schema/pattern_ids.h"
#include "worker/load/absent.h"
#include <stdio.h>

#define SOURCE_SUFFIX "_source"

static uint32_t endpoints_of(const st_type_def *type)
{
    return type->edge ? 2 : 0;
}

/* ---- kept properties ---- */

int load_sync_find_kept(const st_type_def *type, const char *name)
{
    const size_t length = strlen(type->name);
    const int at = st_type_find_property(type, name);

    if (at >= 0 || strncmp(name, type->name, length) != 0 || name[length] != '.')
        return at;
    return st_type_find_property(type, name + length + 1);
}

/* The hash of an embedding; -1 if the property is none. */
static int find_source(const st_type_def *type, const st_property *vector)
{
    char name[256 + sizeof SOURCE_SUFFIX];

    if (!st_vector_length(vector->type) && vector->type != ST_LIST_OF(ST_FLOAT32) &&
        vector->type != ST_LIST_OF(ST_FLOAT64))
        return -1;
    (void)snprintf(name, sizeof name, "%s" SOURCE_SUFFIX, vector->name);
    const int at = st_type_find_property(type, name);
    return at >= 0 && type->properties[at].type == ST_STRING ? at : -1;
}

uint32_t co_load_list_kept(const co_load_options *options, const st_type_def *type, wk_kept *kept)
{
    const uint32_t first = endpoints_of(type);
    const int twins = st_hidden_column(type, ST_PROPERTY_TWINS);
    uint32_t count = 0;

    if (twins >= 0)
        kept[twins] = (wk_kept){true, (uint32_t)twins};
    for (uint32_t i = 0; i < type->property_count && !load_basis_overwrites(options->basis); i++) {
        const int source = find_source(type, &type->properties[i]);
        if (source < 0)
            continue;
        kept[first + i] = (wk_kept){true, first + (uint32_t)source};
        kept[first + (uint32_t)source] = (wk_kept){true, first + i};
    }
    for (uint32_t i = 0; i < options->keep_count; i++) {
        const int at = load_sync_find_kept(type, options->keep[i]), extra = st_extra_column(type);
        if (at >= 0)
            kept[first + (uint32_t)at] = (wk_kept){true, first + (uint32_t)at};
        if (at >= 0 && extra >= 0) /* it has the property's values of other types */
            kept[extra] = (wk_kept){true, (uint32_t)extra};
    }
    for (uint32_t i = 0; i < type->property_count; i++)
        count += kept[first + i].kept && !st_type_key_has(type, i);
    return count;
}

/* A misspelled name would lose the values. The first sync, of types without rows, may come before the property. */
sluice_status load_sync_check_keep(const load_job *job, sluice_error *err)
{
    const co_load_options *options = job->spec->options;

    for (uint32_t k = 0; k < options->keep_count; k++) {
        bool known = false, stored = false;
        for (uint32_t i = 0; i < job->spec->input_count; i++) {
            known |= load_sync_find_kept(job->files[i].columns.type, options->keep[k]) >= 0;
            stored |= load_sync_of(job, job->files[i].columns.type)->diff.buckets > 0;
        }
        if (known || !stored)
            continue;
        (void)pf_fail_private(err, SLUICE_USAGE, "--keep names an unknown property",
                              "--keep %s: no synced type has this property", options->keep[k]);
        pf_hint(err, "give each one as PROPERTY or TYPE.PROPERTY; `sluice schema show GRAPH` lists them");
        return SLUICE_USAGE;
    }
    return SLUICE_OK;
}

typedef enum extent { ALL_RECORDS, SOME_CHUNK, SOME_RECORD } extent;

/* Per column: do so many records of the type lack it? */
static sluice_status find_lacking(load_job *job, const st_type_def *type, extent among, bool **ret_lacking,
                                  sluice_error *err)
{
    const uint32_t columns = endpoints_of(type) + type->property_count;
    bool *lacking;

    PF_TRY(PF_ARENA_NEW(&job->plan.arena, lacking, (size_t)columns + 1, err));
    memset(lacking, among == ALL_RECORDS, columns);
    for (uint32_t item = 0; item < job->catalogue.count; item++) {
        const wk_staged *staged = &job->catalogue.items[item];
        uint8_t bits[WK_ABSENT_BYTES] = {0};
        char name[WK_SPOOL_NAME];
        if (staged->table != type->table || staged->add.fragment.rows == 0)
            continue;
        load_side_file(job, "absent", item, name);
        /* Records are rows, or a bad one fails the sync. Each input counts as a chunk of its own. */
        for (load_span span = {0}; load_span_next(job, staged, &span);) {
            const uint64_t end = span.end < staged->add.fragment.rows ? span.end : staged->add.fragment.rows;
            if (span.first >= end)
                continue;
            if (job->files[span.input].columns.lists_absent)
                PF_TRY(wk_absent_columns(&job->runner.spool, name, columns, span.first, end, among == SOME_RECORD, bits,
                                         err));
            for (uint32_t i = 0; i < columns; i++)
                lacking[i] = among != ALL_RECORDS ? lacking[i] || st_bit(bits, i) : lacking[i] && st_bit(bits, i);
        }
    }
    *ret_lacking = lacking;
    return SLUICE_OK;
}

sluice_status load_sync_open_kept(load_job *job, load_sync_type *sync, sluice_error *err)
{
    const st_type_def *type = sync->diff.type;
    const uint32_t columns = endpoints_of(type) + type->property_count;
    const int extra = st_extra_column(type); /* may also have values that are not kept */
    bool *ignored, *lacking = NULL;

    PF_TRY(PF_ARENA_NEW(&job->plan.arena, sync->kept, (size_t)columns + 1, err));
    PF_TRY(PF_ARENA_NEW(&job->plan.arena, ignored, (size_t)columns + 1, err));
    sync->diff.ignored = ignored;
    if (co_load_list_kept(job->spec->options, type, sync->kept) == 0)
        return SLUICE_OK;
    PF_TRY(find_lacking(job, type, ALL_RECORDS, &lacking, err));
    for (uint32_t i = endpoints_of(type); i < columns; i++)
        ignored[i] = sync->kept[i].kept && lacking[i] && lacking[sync->kept[i].partner] && (int)i != extra &&
                     !st_type_key_has(type, i - endpoints_of(type));
    return SLUICE_OK;
}

/* ---- emptied properties ---- */

static sluice_status add_emptied(load_job *job, const st_type_def *type, bool *emptied, sluice_error *err)
{
    const uint32_t columns = endpoints_of(type) + type->property_count;
    wk_gone *gone = NULL;

    PF_TRY(load_gone_get(job, type, &gone, err));
    for (uint32_t i = 0; i < columns; i++)
        emptied[i] = st_bit((const uint8_t *)gone->changed, columns + i);
    return SLUICE_OK;
}

/* Has a vanished row a value of the column, other than its default? */
static sluice_status find_value(const load_sync_type *sync, uint32_t column, bool *ret_found, sluice_error *err)
{
    const st_property *property = &sync->diff.type->properties[column - endpoints_of(sync->diff.type)];
    const st_column_spec spec = {.name = property->name, .type = property->type, .nullable = true};
    st_row_iterator rows = {.set = sync->vanished};
    st_column_builder *builder = NULL;
    st_column usual;
    uint64_t row_bytes = 0;
    sluice_status status;

    PF_TRY(st_column_builder_new(&spec, &builder, err));
    PF_GOTO(status, done, st_value_append(&property->default_value, builder, err));
    st_builder_view(builder, &usual);
    for (uint64_t place; !*ret_found && st_row_next(&rows, &place);) {
        st_row_key value;
        PF_GOTO(status, done,
                st_row_key_read(sync->diff.reader, &column, 1, (uint32_t)(place >> 32), (uint32_t)place, &value, err));
        *ret_found =
            !st_column_is_null(value.columns[0], value.row) && !st_value_same(value.columns[0], value.row, &usual, 0);
        st_reader_limit_unpacked(sync->diff.reader, (uint32_t)(place >> 32), &row_bytes);
    }
done:
    st_column_builder_free(builder);
    return status;
}

static bool adds_rows(const load_job *job, const st_type_def *type)
{
    const wk_catalogue *added = job->plan.added;

    for (uint32_t i = 0; i < added->count; i++)
        if (added->items[i].table == type->table &&
            added->items[i].add.fragment.rows > load_row_sets_count(added->dead, i))
            return true;
    return false;
}

/* A row without a key changes by being deleted and inserted, which takes its kept values too. Any inserted row may be such a one. */
static sluice_status find_emptied(load_job *job, const load_sync_type *sync, bool *emptied, sluice_error *err)
{
    const st_type_def *type = sync->diff.type;
    bool *lacking = NULL, *omitted = NULL;

    if (wk_type_has_key(type))
        return add_emptied(job, type, emptied, err);
    if (st_row_set_count(sync->vanished) == 0)
        return SLUICE_OK;
    PF_TRY(find_lacking(job, type, SOME_CHUNK, &lacking, err));
    if (adds_rows(job, type))
        PF_TRY(find_lacking(job, type, SOME_RECORD, &omitted, err));
    const uint32_t first = endpoints_of(type), end = first + type->property_count;
    for (uint32_t i = first; i < end; i++)
        if (sync->kept[i].kept ? omitted && omitted[i] : lacking[i])
            PF_TRY(find_value(sync, i, &emptied[i], err));
    return SLUICE_OK;
}

static sluice_status list_emptied(load_job *job, const st_type_def *type, pf_buffer *lines, sluice_error *err)
{
    bool *emptied;

    PF_TRY(PF_ARENA_NEW(&job->plan.arena, emptied, (size_t)type->property_count + 2, err));
    PF_TRY(find_emptied(job, load_sync_of(job, type), emptied, err));
    for (uint32_t i = 0; i < type->property_count; i++)
        if (emptied[endpoints_of(type) + i])
            PF_TRY(pf_buffer_append_format(lines, err, "%s.%s\n", type->name, type->properties[i].name));
    return SLUICE_OK;
}

/* Notes 0 and 1 of this name are the length and the text. A commit id finds them also if their leader has died. */
static const char *note_name(const pf_id *commit, char name[WK_SPOOL_NAME])
{
    char id[PF_ID_TEXT];

    pf_id_text(commit, id);
    (void)snprintf(name, WK_SPOOL_NAME, "emptied-%s", id);
    return name;
}

sluice_status load_sync_put_emptied(load_job *job, const pf_buffer *lines, sluice_error *err)
{
    char name[WK_SPOOL_NAME];

    if (lines->length == 0)
        return SLUICE_OK;
    PF_TRY(co_note_put(&job->runner.spool, note_name(&job->outcome, name), 1, lines->data, lines->length, NULL, err));
    return co_note_put(&job->runner.spool, name, 0, &lines->length, sizeof lines->length, NULL, err);
}

sluice_status load_sync_note_emptied(load_job *job, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;
    pf_buffer lines = {0};
    sluice_status status = SLUICE_OK;

    job->outcome = job->plan.commit;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (load_sync_of(job, type)->diff.type)
            PF_GOTO(status, done, list_emptied(job, type, &lines, err));
    status = load_sync_put_emptied(job, &lines, err);
done:
    pf_buffer_free(&lines);
    return status;
}

sluice_status load_sync_read_emptied(const wk_spool *spool, const pf_id *commit, char **ret_lines, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    size_t length = 0;
    bool found = false;

    PF_TRY(co_note_get(spool, note_name(commit, name), 0, &length, sizeof length, &found, err));
    if (!found)
        return SLUICE_OK;
    PF_TRY(PF_NEW(*ret_lines, length + 1, err));
    return co_note_get(spool, name, 1, *ret_lines, length, &found, err);
}
