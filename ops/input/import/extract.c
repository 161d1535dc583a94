/*
 * Extracts the rows of mappings into private CSV streams, which the loader reads (worker/ingest/format_mapped.c).
 *
 * There are two passes, however many types a table holds: one for the listed nodes, and one for the edges and the nodes that are
 * made from their endpoints. A row that must be unique is written where it is first mentioned (passes/collect.h).
 */
#include "ops/input/import/extract.h"
#include "store/schema/labels.h"
#include "store/value/scalar.h"

#define LABEL_FIELDS 32

typedef struct extracted_counts {
    uint64_t missing_nodes;
    uint64_t duplicates;
} extracted_counts;

typedef struct reference_counts { /* of the links that omit dangling ones */
    uint64_t all, dangling;
} reference_counts;

typedef struct splitter {
    imp_job *job;
    imp_extraction *all;
    uint32_t row_sets;  /* plus the type's number: its distinct rows */
    uint32_t made_sets; /* likewise: the keys of the nodes that are made from endpoints */
    struct sought {
        uint64_t row;
        uint32_t column;
        bool found;
    } (*sought)[2];               /* per type of the schema and endpoint: the last lookup */
    extracted_counts *counts;     /* per table */
    reference_counts *references; /* per type of the schema */
    bool second_pass;
    struct label_field {
        const st_type_def *type;
        wk_name cell, field; /* of a label column, and the _labels that it makes */
    } labels[LABEL_FIELDS];
} splitter;

static st_type key_type(const st_type_def *node)
{
    return node->key_count == 1 ? node->properties[node->key[0]].type : ST_STRING;
}

/* ---- one row ---- */

sluice_status imp_put_field(pf_buffer *out, const char *text, size_t length, bool quoted, sluice_error *err)
{
    PF_TRY(pf_buffer_reserve(out, 2 * length + 3, err));
    uint8_t *to = out->data + out->length;
    size_t plain = 0;
    for (uint8_t c; !quoted && plain < length; to[plain++] = c) {
        c = (uint8_t)text[plain];
        quoted = (c <= ',' && (c == ',' || c == '"' || c <= ' ')) || c >= 0xEF;
    }
    if (quoted)
        *to++ = '"';
    else
        to += length;
    for (size_t i = 0; quoted && i < length; *to++ = (uint8_t)text[i++])
        if (text[i] == '"')
            *to++ = '"';
    if (quoted)
        *to++ = '"';
    *to++ = ',';
    out->length = (size_t)(to - out->data);
    return SLUICE_OK;
}

static sluice_status put_cell(imp_job *job, const wk_cell *cell, st_type type, sluice_error *err)
{
    pf_buffer *text = &job->datum.buffer;
    st_json json;

    if (type != ST_JSON || cell->kind != WK_CELL_STRING)
        return imp_put_field(&job->key, cell->text, cell->length, cell->kind > WK_CELL_BARE, err);
    text->length = 0;
    st_json_begin(&json, text);
    st_json_bytes_text(&json, cell->text, cell->length);
    PF_TRY(st_json_end(&json, false, err));
    return imp_put_field(&job->key, (const char *)text->data, text->length, true, err);
}

/* For a given plan; otherwise inference has listed it. */
static sluice_status note_label(const imp_job *job, st_labels *labels, wk_name label, sluice_error *err)
{
    if (!job->entries || !st_label_is_valid(label.text, label.length))
        return SLUICE_OK;
    char copy[256] = "";
    if (st_labels_has(labels, memcpy(copy, label.text, label.length)))
        return SLUICE_OK;
    PF_TRY(imp_require_caller(job, err));
    return st_labels_add(labels, copy, err);
}

static sluice_status put_label(imp_job *job, const wk_cell *cell, sluice_error *err)
{
    const wk_name label = imp_first_label(cell);

    PF_TRY(note_label(job, &job->shared_labels, label, err));
    return imp_put_field(&job->key, label.text, label.length, false, err);
}

/* Few different texts fill most of a label column, so the fields of the first ones are kept. */
static sluice_status put_labels(splitter *s, const st_type_def *type, const wk_cell *cell, sluice_error *err)
{
    imp_job *job = s->job;
    pf_buffer *text = &job->datum.buffer;
    size_t start = job->key.length;
    struct label_field *known = s->labels;

    for (; known < s->labels + LABEL_FIELDS && known->type; known++)
        if (known->type == type && known->cell.length == cell->length && cell->length &&
            memcmp(known->cell.text, cell->text, cell->length) == 0)
            return pf_buffer_append(&job->key, known->field.text, known->field.length, err);
    if (type->shared)
        PF_TRY(note_label(job, &job->shared_nodes, imp_first_label(cell), err));
    text->length = 0;
    PF_TRY(imp_put_row_labels(type, cell, text, err));
    PF_TRY(imp_put_field(&job->key, (const char *)text->data, text->length, text->length > 0, err));
    if (known == s->labels + LABEL_FIELDS || cell->length == 0)
        return SLUICE_OK;
    char *copy;
    size_t length = job->key.length - start;
    IMP_NEW(job, copy, cell->length + length);
    memcpy(mempcpy(copy, cell->text, cell->length), job->key.data + start, length);
    *known = (struct label_field){type, {copy, cell->length}, {copy + cell->length, length}};
    return SLUICE_OK;
}

/* Remembers the key of a node's row. Without a key, appends the position to the row as its _row_id. */
static sluice_status number_row(imp_job *job, imp_numbered_rows *rows, const imp_table *table,
                                const imp_mapping *mapping, sluice_error *err)
{
    char text[ST_SCALAR_TEXT_MAX];
    wk_cell key = {WK_CELL_BARE, text, st_format_u64(rows->count++, text)};

    if (!mapping->type->key_count)
        PF_TRY(imp_put_field(&job->key, key.text, key.length, false, err));
    else
        key = mapping->keys[0] == IMP_NONE ? (wk_cell){WK_CELL_NULL, "", 0} : table->cells[mapping->keys[0]];
    if (!rows->has_positions)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(&rows->keys, key.text, key.length, err));
    return pf_buffer_append(&rows->ends, &rows->keys.length, sizeof(size_t), err);
}

/* Appends the _row_id of the node that the current row has just made, at which the edges of its links start. */
static sluice_status put_own_row(splitter *s, const imp_mapping *mapping, sluice_error *err)
{
    char text[ST_SCALAR_TEXT_MAX];
    const size_t length = st_format_u64(s->all->numbered[mapping->type->from].count - 1, text);

    return imp_put_field(&s->job->key, text, length, false, err);
}

/* Appends the key of the node at the position that an endpoint gives; under --on-error skip, null if there is none. */
static sluice_status put_numbered(splitter *s, const imp_table *table, const imp_mapping *mapping, int end,
                                  sluice_error *err)
{
    imp_job *job = s->job;
    uint32_t node = end ? mapping->type->to : mapping->type->from;
    const imp_numbered_rows *rows = &s->all->numbered[node];
    const wk_cell *cell = &table->cells[mapping->keys[end]];
    const size_t *ends = (const void *)rows->ends.data;
    char text[WK_SPELLED_MAX], shown[WK_SHOWN_ROOM];
    size_t length = wk_respell(&table->dialect.spelling, ST_INT64, cell->text, cell->length, text);
    uint64_t at;

    if (st_parse_u64(length ? text : cell->text, length ? length : cell->length, &at) != ST_PARSE_OK ||
        at < mapping->first_position[end] || (at -= mapping->first_position[end]) >= rows->count)
        return job->options.skip_bad_rows
                   ? imp_put_field(&job->key, "", 0, false, err)
                   : imp_fail(table, table->line, SLUICE_CONSTRAINT_ENDPOINT, "the nodes must be among the inputs", err,
                              "column %s: %s has no row at position %s", table->columns[mapping->keys[end]].name,
                              job->schema->types[node].name, wk_shown(cell->text, cell->length, shown));
    size_t start = at ? ends[at - 1] : 0;
    return imp_put_field(&job->key, ends[at] > start ? (const char *)rows->keys.data + start : "", ends[at] - start,
                         true, err);
}

/* Appends job->key to the mapping's stream. */
static sluice_status put_record(imp_job *job, const imp_table *table, const imp_mapping *mapping, sluice_error *err)
{
    PF_TRY(imp_note_extracted(job, table, &table->mappings[mapping - table->mappings], err));
    return imp_stream_put(mapping->stream, job->key.data, job->key.length, err);
}

/* The row is built in job->key, where it can be looked up among the distinct rows. */
static sluice_status end_row(imp_job *job, const imp_table *table, const imp_mapping *mapping, bool marks_absent,
                             sluice_error *err)
{
    char text[ST_SCALAR_TEXT_MAX + 1] = ":", *digits = text + 1;

    if (job->key.length == 0) /* the reader needs a field before the line, also from a mapping without columns */
        PF_TRY(pf_buffer_append(&job->key, ",", 1, err));
    PF_TRY(pf_buffer_append(&job->key, digits, st_format_u64(table->line, digits), err));
    for (uint32_t i = 0; marks_absent && i < mapping->count; i++)
        if (table->cells[mapping->sources[i]].kind == WK_CELL_ABSENT)
            PF_TRY(pf_buffer_append(&job->key, text, 1 + st_format_u64(i, digits), err));
    PF_TRY(pf_buffer_append(&job->key, "\n", 1, err));
    return put_record(job, table, mapping, err);
}

/* A list may repeat an item, but a type with a key has one edge for each pair. Nodes from endpoints are distinct anyway. */
static bool is_distinct(const imp_mapping *mapping)
{
    if (mapping->form > IMP_FORM_ONE && mapping->type->edge && mapping->type->identity == ST_EDGE_KEYED)
        return true;
    return mapping->distinct && !mapping->if_missing;
}

/* Adds the key of a listed node to its set. Of a node that is made from an endpoint, finds whether it is still missing. */
static sluice_status take_key(splitter *s, const imp_table *table, const imp_mapping *mapping, const wk_cell *key,
                              bool *ret_is_missing, sluice_error *err)
{
    imp_job *job = s->job;
    const uint32_t type = imp_type_number(job, mapping->type);
    imp_key digest;

    memset(s->sought[type], 0, sizeof *s->sought);
    if (mapping->if_missing && !imp_may_rank_early(job, table))
        return SLUICE_OK;
    PF_TRY(imp_key_set(job, key, key_type(mapping->type), err));
    if (!mapping->if_missing)
        return imp_collect(job, &(imp_mention){.key = imp_key_digest(job, s->all->key_sets[type])}, err);
    PF_TRY(imp_key_prepare(job, s->all->key_sets[type], &digest, err));
    if (imp_key_lookup(job, &digest))
        return SLUICE_OK;
    digest.set = s->made_sets + type;
    return imp_rank_mention(job, table, digest, 1, ret_is_missing, err);
}

/* Builds the fields of a row in job->key. `target` replaces the cell of the mapping's target field; NULL. */
static sluice_status put_fields(splitter *s, const imp_table *table, const imp_mapping *mapping, const wk_cell *target,
                                sluice_error *err)
{
    imp_job *job = s->job;

    for (uint32_t i = 0; i < mapping->count; i++) {
        const wk_cell *cell = target && i == mapping->target_field ? target : &table->cells[mapping->sources[i]];
        int end = mapping->by_position[1] && strncmp(mapping->headings[i].text, "to", 2) == 0;
        if (mapping->by_position[end] && mapping->sources[i] == mapping->keys[end])
            PF_TRY(put_numbered(s, table, mapping, end, err));
        else if (mapping->has_labels && i + 1 == mapping->count)
            PF_TRY(mapping->type->edge ? put_label(job, cell, err) : put_labels(s, mapping->type, cell, err));
        else
            PF_TRY(put_cell(job, cell, table->graphml ? ST_STRING : mapping->types[i], err)); /* its json is text */
    }
    return SLUICE_OK;
}

static sluice_status is_first_such_row(splitter *s, const imp_table *table, const imp_mapping *mapping,
                                       bool *ret_is_first, sluice_error *err)
{
    imp_job *job = s->job;
    const size_t length = job->key.length;

    for (uint32_t i = 0; i < mapping->count; i++) /* another file may have other columns */
        PF_TRY(pf_buffer_append(&job->key, mapping->headings[i].text, mapping->headings[i].length + 1, err));
    PF_TRY(imp_rank_mention(job, table, imp_key_digest(job, s->row_sets + imp_type_number(job, mapping->type)), 1,
                            ret_is_first, err));
    job->key.length = length;
    s->counts[table->number].duplicates += !*ret_is_first && !imp_is_rehearsal(job);
    return SLUICE_OK;
}

static sluice_status extract_row(splitter *s, const imp_table *table, const imp_mapping *mapping, const wk_cell *target,
                                 sluice_error *err)
{
    imp_job *job = s->job;
    const uint32_t type = imp_type_number(job, mapping->type);
    imp_numbered_rows *numbered = &s->all->numbered[type];
    bool is_missing = false, is_first = true;

    if (s->all->key_sets[type] && imp_has_value(table, mapping->keys[0]))
        PF_TRY(take_key(s, table, mapping, target ? target : &table->cells[mapping->keys[0]], &is_missing, err));
    job->key.length = 0;
    if (!mapping->stream && numbered->wanted)
        return number_row(job, numbered, table, mapping, err);
    if (!mapping->stream || (mapping->if_missing && !is_missing) || (imp_is_rehearsal(job) && !is_distinct(mapping)))
        return SLUICE_OK;
    if (mapping->from_row && s->all->numbered[mapping->type->from].is_dropped)
        return SLUICE_OK;
    PF_TRY(put_fields(s, table, mapping, target, err));
    if (numbered->has_positions)
        PF_TRY(number_row(job, numbered, table, mapping, err));
    if (mapping->from_row)
        PF_TRY(put_own_row(s, mapping, err));
    if (is_distinct(mapping))
        PF_TRY(is_first_such_row(s, table, mapping, &is_first, err));
    numbered->is_dropped = !is_first;
    if (numbered->wanted && !numbered->has_positions) /* only now, since its number would make each row distinct */
        PF_TRY(number_row(job, numbered, table, mapping, err));
    s->counts[table->number].missing_nodes += mapping->if_missing;
    /* A retry stores nothing, and a receipt of 0.3.0 has the load's digest, of unmarked rows (retry.c). */
    const bool marks_absent = !job->repeats;
    return is_first ? end_row(job, table, mapping, marks_absent, err) : SLUICE_OK;
}

sluice_status imp_put_rejected(imp_job *job, const imp_table *table, const imp_mapping *mapping, const wk_fault *fault,
                               sluice_status code, sluice_error *err)
{
    pf_buffer *row = &job->key;

    if (imp_is_rehearsal(job))
        return SLUICE_OK;
    row->length = 0;
    PF_TRY(imp_put_field(row, table->record.text, table->record.length, true, err));
    PF_TRY(imp_put_field(row, fault->text, strlen(fault->text), true, err));
    PF_TRY(pf_buffer_append_format(row, err, "!%llu", (unsigned long long)table->line));
    if (code != SLUICE_INPUT_SYNTAX)
        PF_TRY(pf_buffer_append_format(row, err, ":%d", (int)code));
    PF_TRY(pf_buffer_append(row, "\n", 1, err));
    return put_record(job, table, mapping, err);
}

typedef struct linked_row {
    splitter *splitter;
    const imp_table *table;
    const imp_mapping *mapping;
} linked_row;

static sluice_status extract_target(void *context, const wk_cell *key, const wk_fault *fault, sluice_error *err)
{
    const linked_row *row = context;
    imp_job *job = row->splitter->job;

    if (row->mapping->omits_dangling && !imp_is_rehearsal(job)) {
        reference_counts *counts = &row->splitter->references[imp_type_number(job, row->mapping->type)];
        counts->all++;
        counts->dangling += !key && !fault;
    }
    if (key)
        return extract_row(row->splitter, row->table, row->mapping, key, err);
    if (!fault)
        return SLUICE_OK;
    if (job->options.skip_bad_rows)
        return imp_put_rejected(job, row->table, row->mapping, fault, fault->code, err);
    return imp_fail(row->table, row->table->line, fault->code,
                    job->options.mode == CO_LOAD_SYNC
                        ? "correct the reference or the nodes"
                        : "correct the reference or the nodes, or add --on-error skip to skip such edges",
                    err, "%s", fault->text);
}

static sluice_status extract(splitter *s, const imp_table *table, const imp_mapping *mapping, sluice_error *err)
{
    return mapping->form || mapping->omits_dangling
               ? imp_each_target(s->job, table, mapping, extract_target, &(linked_row){s, table, mapping}, err)
               : extract_row(s, table, mapping, NULL, err);
}

/* Passes a malformed record on to the loader once, unless the loader reads the file itself. */
static sluice_status extract_malformed(splitter *s, const imp_table *table, sluice_error *err)
{
    const imp_mapping *first = table->mappings;

    for (uint32_t i = 0; i < table->mapping_count; i++)
        if (s->all->numbered[imp_type_number(s->job, table->mappings[i].type)].has_positions)
            return imp_fail(table, table->line, table->fault->code,
                            "repair this row: edges give positions, which skipping it could shift", err, "%s",
                            table->fault->text);
    for (uint32_t i = 0; i < table->mapping_count; i++)
        if (!table->mappings[i].stream)
            return SLUICE_OK;
    if ((first->type->edge || first->if_missing) != s->second_pass)
        return SLUICE_OK;
    return imp_put_rejected(s->job, table, first, table->fault, SLUICE_INPUT_SYNTAX, err);
}

bool imp_selects(const imp_job *job, const imp_table *table, const imp_mapping *mapping)
{
    for (const imp_condition *c = mapping->where; c < mapping->where + mapping->where_count; c++) {
        const wk_cell *cell = &table->cells[c->column];
        bool valued = imp_has_value(table, c->column);
        if (mapping->type->edge && !mapping->form && c->column == mapping->keys[1] &&
            key_type(&job->schema->types[mapping->type->to]) != ST_STRING)
            valued &= !imp_is_null_word(cell);
        if (c->value->kind != ST_NODE_STRING &&
            (mapping->form || (mapping->type->edge && c->column == mapping->keys[1])))
            valued &= !imp_is_null_in_text(job, table, cell);
        if (valued == (c->value->kind == ST_NODE_NULL) ||
            (c->value->kind == ST_NODE_STRING &&
             (cell->length != c->value->length || memcmp(cell->text, c->value->text, cell->length) != 0)))
            return false;
    }
    return true;
}

static sluice_status count_endpoints(splitter *s, const imp_table *table, const imp_mapping *mapping, int *found,
                                     sluice_error *err)
{
    for (int end = 0; end < 2; end++) {
        uint32_t node = end ? mapping->type->to : mapping->type->from;
        struct sought *last = &s->sought[node][end];
        if (last->row != s->all->rows || last->column != mapping->keys[end]) {
            PF_TRY(imp_key_set(s->job, &table->cells[mapping->keys[end]], key_type(&s->job->schema->types[node]), err));
            const imp_key *known;
            PF_TRY(imp_key_seek(s->job, s->all->key_sets[node], &known, err));
            *last =
                (struct sought){s->all->rows, mapping->keys[end], known || imp_key_find(s->job, s->made_sets + node)};
        }
        *found += last->found;
    }
    return SLUICE_OK;
}

/* A file can have thousands of shared types. This rules most of them out without a lookup. */
static bool lacks_source(const splitter *s, const imp_mapping *mapping)
{
    const struct sought *last = &s->sought[mapping->type->from][0];
    return mapping->by_endpoints && mapping->has_labels && last->row == s->all->rows &&
           last->column == mapping->keys[0] && !last->found;
}

void imp_mark_used(imp_table *table, const imp_mapping *mapping, uint64_t row)
{
    for (uint32_t i = 0; i < mapping->count; i++)
        table->columns[mapping->sources[i]].used_at = row;
    for (uint32_t i = 0; i < mapping->where_count; i++)
        table->columns[mapping->where[i].column].used_at = row;
}

sluice_status imp_check_used(const imp_extraction *extraction, const imp_table *table, bool values_only,
                             sluice_error *err)
{
    for (uint32_t i = 0; i < table->count && !extraction->job->options.ignore_unknown; i++)
        if (table->columns[i].used_at != extraction->rows && !table->columns[i].ignored &&
            (!values_only || imp_has_value(table, i)))
            return imp_fail(table, values_only ? table->line : 0, SLUICE_INPUT_SYNTAX,
                            "add it to \"columns\" or \"ignore\", or use --ignore-unknown", err,
                            "the plan does not map column \"%s\"", table->columns[i].name);
    return SLUICE_OK;
}

static bool is_in_pass(const splitter *s, const imp_mapping *mapping)
{
    if (mapping->from_row) /* together with its node */
        return !s->second_pass;
    return (mapping->type->edge || mapping->if_missing) == s->second_pass;
}

/* Does a rehearsal need its rows? */
static bool mentions_keys(const splitter *s, const imp_mapping *mapping)
{
    return is_distinct(mapping) || s->all->key_sets[imp_type_number(s->job, mapping->type)];
}

static sluice_status require_reference(const imp_table *table, const imp_mapping *link, sluice_error *err)
{
    const imp_key_columns *to = &link->members[1];

    for (uint32_t i = 0; i < to->count; i++)
        if (table->cells[to->columns[i]].kind == WK_CELL_ABSENT && imp_has_link_source(table, link))
            return imp_refuse_kept_reference(table, table->line, table->columns[to->columns[i]].name, err);
    return SLUICE_OK;
}

/* The edges of a link do, and so do the targets that it creates. */
static bool follows_skipped_node(const imp_job *job, const imp_table *table, const imp_mapping *mapping)
{
    if (mapping->if_missing)
        return imp_is_skipped(job, table, NULL);
    return mapping->follows_node && imp_is_skipped(job, table, &job->schema->types[mapping->type->from]);
}

static sluice_status split_row(void *context, imp_table *table, sluice_error *err)
{
    splitter *s = context;
    const imp_mapping *best = NULL;
    int most = -1;
    bool selected = false;

    if (table->fault)
        return extract_malformed(s, table, err);
    s->all->rows++;
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
        int found = 0;
        if (m->defaults && is_in_pass(s, m))
            PF_TRY(imp_fill_defaults(s->job, table, m, &(bool){0}, err));
        if (m->needs_reference && is_in_pass(s, m))
            PF_TRY(require_reference(table, m, err));
        if (lacks_source(s, m) || !imp_selects(s->job, table, m))
            continue;
        selected = true;
        imp_mark_used(table, m, s->all->rows);
        if (!is_in_pass(s, m) || (imp_is_rehearsal(s->job) && !mentions_keys(s, m) && !m->by_endpoints))
            continue;
        if (follows_skipped_node(s->job, table, m))
            continue;
        PF_TRY(m->by_endpoints ? count_endpoints(s, table, m, &found, err) : extract(s, table, m, err));
        if (best && found == 2 && most == 2)
            return imp_fail(table, table->line, SLUICE_CONSTRAINT_ENDPOINT, "tell them apart with \"where\" in a plan",
                            err, "the endpoints fit both %s and %s", best->type->name, m->type->name);
        if (m->by_endpoints && found > most) { /* with fewer than two, the loader reports the missing node */
            most = found;
            best = m;
        }
    }
    if (!selected && !table->skip_other_rows)
        return imp_fail(table, table->line, SLUICE_INPUT_SYNTAX, "add a mapping for it, or \"skip_other_rows\": true",
                        err, "no mapping of the plan selects this row");
    if (best)
        PF_TRY(extract(s, table, best, err));
    if (!selected || table->mappings->as_is) /* the loader checks the columns of a file that it reads itself */
        return SLUICE_OK;
    return imp_check_used(s->all, table, true, err);
}

/* ---- the passes ---- */

/* A matrix has a node for each row and column that its size line states, also for those without entries. */
static sluice_status extract_matrix_nodes(splitter *s, imp_table *table, const imp_mapping *mapping, sluice_error *err)
{
    uint32_t column = mapping->keys[0];
    uint64_t count = mapping->if_missing && mapping->count == 1 && column < 2 ? table->dialect.matrix_size[column] : 0;
    char text[ST_SCALAR_TEXT_MAX];

    if (count > IMP_UNLISTED_MAX + table->input.source.size) {
        PF_TRY(imp_require_caller(s->job, err));
        if (!imp_is_rehearsal(s->job))
            op_warn(s->job->call, OP_WARN_PART_SKIPPED,
                    "warning: %s: the matrix has too many empty %s; only those with entries become nodes",
                    table->given.path, column ? "columns" : "rows");
        return SLUICE_OK;
    }
    table->line = table->dialect.skip_lines;
    table->row = table->input.source.size + 1; /* after all others */
    for (uint64_t id = 1; id <= count; id++) {
        const size_t length = st_format_u64(id, text);
        table->cells[column] = (wk_cell){WK_CELL_BARE, text, length};
        sluice_status status = extract(s, table, mapping, err);
        table->cells[column] = (wk_cell){WK_CELL_ABSENT, "", 0};
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static uint64_t count_extracted(void *context, const imp_table *table)
{
    const splitter *s = context;

    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
        const uint32_t type = imp_type_number(s->job, m->type);
        if (is_in_pass(s, m) && (m->stream || s->all->key_sets[type] || s->all->numbered[type].wanted))
            return IMP_ALL_ROWS;
    }
    return 0;
}

static sluice_status extract_piece(void *context, imp_piece *piece, sluice_error *err)
{
    splitter *s = context;
    imp_scan *scan = &piece->scan;
    imp_table *table = scan->table;
    bool is_needed = !imp_is_rehearsal(s->job);

    scan->each = split_row;
    scan->context = s;
    scan->with_malformed = s->job->options.skip_bad_rows;
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
        scan->shows_records |= scan->with_malformed && m->to_column;
        is_needed |= is_in_pass(s, m) && mentions_keys(s, m);
        if (m->omits_dangling)
            PF_TRY(imp_tally(s->job, &s->references[imp_type_number(s->job, m->type)], sizeof *s->references,
                             imp_merge_counts, err));
    }
    table->stop = false;
    if (!is_needed)
        return SLUICE_OK;
    memset(s->labels, 0, sizeof s->labels); /* a worker's texts end with its task */
    PF_TRY(imp_tally(s->job, &s->counts[table->number], sizeof *s->counts, imp_merge_counts, err));
    PF_TRY(imp_scan_run(scan, err));
    for (uint32_t i = 0; s->second_pass && piece->is_last && i < table->mapping_count; i++)
        PF_TRY(extract_matrix_nodes(s, table, &table->mappings[i], err));
    return SLUICE_OK;
}

/* Positions count the rows before them. And a choice by endpoints sees the nodes that earlier rows have made. */
static bool depends_on_earlier_rows(const splitter *s)
{
    const imp_job *job = s->job;

    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            const uint32_t type = imp_type_number(job, m->type);
            const bool is_chosen = s->all->reliances[type] == IMP_ON_SOUGHT;
            if (is_in_pass(s, m) && (s->all->numbered[type].wanted || (m->if_missing && is_chosen)))
                return true;
        }
    return false;
}

static sluice_status run_pass(splitter *s, sluice_error *err)
{
    imp_job *job = s->job;
    imp_pass pass = {s, count_extracted, extract_piece, .is_serial = depends_on_earlier_rows(s)};

    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
            pass.combiner.ranks |= is_in_pass(s, m) && (m->if_missing || is_distinct(m));
    PF_TRY(imp_pass_run(job, &pass, err));
    for (uint32_t i = 0; i < job->table_count; i++) {
        if (s->counts[i].duplicates)
            op_on_info(job->call, imp_format(job, "%s: dropped duplicate rows: %llu", job->tables[i].given.path,
                                             (unsigned long long)s->counts[i].duplicates));
        s->counts[i].duplicates = 0;
        PF_TRY(pf_input_check(job->spec.inputs[i].file, &job->spec.inputs[i].identity, err));
    }
    return SLUICE_OK;
}

/* A few dangling references are what the option is for. If most are, the column or its target has probably changed. */
static void count_results(const splitter *s)
{
    imp_job *job = s->job;

    job->missing_nodes = job->dangling = 0;
    for (uint32_t i = 0; i < job->table_count; i++)
        job->missing_nodes += s->counts[i].missing_nodes;
    for (uint32_t i = 0; i < job->schema->type_count; i++) {
        const reference_counts *counts = &s->references[i];
        job->dangling += counts->dangling;
        if (counts->dangling > 1 && counts->dangling * 2 > counts->all)
            op_warn(job->call, OP_WARN_LINK_DOUBTFUL,
                    "warning: %llu of %llu references match no node, so most edges %s are omitted; check the target of "
                    "--link",
                    (unsigned long long)counts->dangling, (unsigned long long)counts->all, job->schema->types[i].name);
    }
}

sluice_status imp_extract(imp_extraction *extraction, sluice_error *err)
{
    imp_job *job = extraction->job;
    const uint32_t types = job->schema->type_count;
    splitter s = {job, extraction, job->sets + 1, .made_sets = job->sets + 1 + types};

    job->sets += 2 * types;
    IMP_NEW(job, s.sought, types);
    IMP_NEW(job, s.references, types);
    IMP_NEW(job, s.counts, job->table_count);
    sluice_status status = run_pass(&s, err);
    s.second_pass = true;
    if (status == SLUICE_OK)
        status = run_pass(&s, err);
    for (uint32_t i = 0; i < types; i++) {
        pf_buffer_free(&extraction->numbered[i].keys);
        pf_buffer_free(&extraction->numbered[i].ends);
    }
    if (status == SLUICE_OK)
        count_results(&s);
    return status;
}
