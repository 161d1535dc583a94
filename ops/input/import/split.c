/*
 * Turns mappings into inputs of the loader. A mapping that takes all rows of a table only renames its columns, and the
 * workers read the file. The rows of other mappings are extracted here (worker/ingest/format_mapped.c), nodes before
 * edges, so a table is read at most twice however many types it holds.
 */
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "ops/input/import/survey.h"
#include "store/schema/labels.h"
#include "store/value/scalar.h"
#include "worker/ingest/rows.h"
#include "worker/load/absent.h"
#include "worker/load/keep.h"

#define LABEL_FIELDS 32

typedef struct numbered_rows { /* of a node type whose positions some edges give */
    bool wanted;
    uint64_t count;
    pf_buffer keys, ends; /* the texts of their keys, and where each ends (size_t); without a key, the positions */
} numbered_rows;

typedef struct splitter {
    imp_job *job;
    numbered_rows *numbered; /* per type of the schema */
    uint32_t *key_sets;      /* per type of the schema; 0: nobody looks its keys up */
    uint32_t row_sets;       /* plus the type's number: its distinct rows */
    struct sought {
        uint64_t row;
        uint32_t column;
        bool found;
    } (*sought)[2]; /* per type of the schema and endpoint: the last lookup */
    bool second_pass;
    uint64_t rows, duplicates;
    struct label_field {
        const st_type_def *type;
        wk_name cell, field; /* of a label column, and the _labels that it makes */
    } labels[LABEL_FIELDS];
} splitter;

static uint32_t number_of(const imp_job *job, const st_type_def *type)
{
    return (uint32_t)(type - job->schema->types);
}

static st_type key_type(const st_type_def *node)
{
    return node->key_count == 1 ? node->properties[node->key[0]].type : ST_STRING;
}

/* ---- in place ---- */

/* Would the loader take the file's own heading for this one? */
static bool is_understood(const imp_mapping *mapping, const char *own, const char *wanted)
{
    wk_heading heading = wk_heading_split(own, strlen(own));
    bool from = strcmp(wanted, "from") == 0, same = imp_equals(heading.name, wanted);
    st_type type;

    if (!mapping->type->edge || (!from && strcmp(wanted, "to") != 0))
        return strcmp(own, wanted) == 0 || (same && !heading.malformed && wk_heading_type(&heading, &type)) ||
               (imp_has_word(&heading, "ID") && !mapping->type->edge &&
                (same || !heading.name.length || strcmp(wanted, "_row_id") == 0)) ||
               (imp_has_word(&heading, "LABEL TYPE") && strcmp(wanted, ":LABEL") == 0);
    return same || imp_equals(heading.name, from ? "src" : "dst") ||
           imp_equals(heading.name, from ? "source" : "target") ||
           imp_has_word(&heading, from ? "START_ID" : "END_ID") ||
           (strncmp(own, wanted, strlen(wanted)) == 0 && own[strlen(wanted)] == '.');
}

/* Sets input->dialect if the loader can read the table itself. */
static sluice_status try_in_place(imp_job *job, imp_table *table, const imp_mapping *mapping, co_load_input *input,
                                  sluice_error *err)
{
    bool understood = !table->dialect.no_header || table->dialect.columns;
    wk_name *headings;

    if (mapping->as_is) {
        input->dialect = table->input.dialect;
        input->format = NULL;
        return SLUICE_OK;
    }
    if (mapping->where_count || mapping->distinct || mapping->if_missing || mapping->by_endpoints ||
        mapping->by_position[0] || mapping->by_position[1] || mapping->has_labels || mapping->form ||
        table->partitions || table->document || table->envelope || table->as_text)
        return SLUICE_OK;
    IMP_NEW(job, headings, table->count + 1);
    for (uint32_t i = 0; i < mapping->count; i++) {
        if (headings[mapping->sources[i]].text ||
            (table->format == WK_FORMAT_ARROW && strstr(mapping->headings[i].text, "epoch:")))
            return SLUICE_OK;
        headings[mapping->sources[i]] = mapping->headings[i];
        understood &= is_understood(mapping, table->columns[mapping->sources[i]].heading, mapping->headings[i].text);
    }
    for (uint32_t i = 0; i < table->count; i++) {
        if (headings[i].text)
            continue;
        headings[i] = (wk_name){":IGNORE", 7};
        understood &= strcasestr(table->columns[i].heading, ":IGNORE") ||
                      (job->schema_only && (job->options.ignore_unknown || !table->columns[i].heading[0]));
    }
    if (!understood && table->json)
        return SLUICE_OK;
    job->remapped |= !understood;
    input->dialect = table->input.dialect;
    input->format = NULL;
    input->remap = (wk_remap){understood ? NULL : headings, understood ? 0 : table->count, .sampled = job->sampled};
    return job->sampled ? imp_list_inferred(job, table, mapping->type, &input->remap.inferred, err) : SLUICE_OK;
}

/* ---- extraction ---- */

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
    return st_labels_add(labels, memcpy(copy, label.text, label.length), err);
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
static sluice_status number_row(imp_job *job, numbered_rows *rows, const imp_table *table, const imp_mapping *mapping,
                                sluice_error *err)
{
    char text[ST_SCALAR_TEXT_MAX];
    wk_cell key = {WK_CELL_BARE, text, st_format_u64(rows->count++, text)};

    if (!mapping->type->key_count)
        PF_TRY(imp_put_field(&job->key, key.text, key.length, false, err));
    else
        key = mapping->keys[0] == IMP_NONE ? (wk_cell){WK_CELL_NULL, "", 0} : table->cells[mapping->keys[0]];
    PF_TRY(pf_buffer_append(&rows->keys, key.text, key.length, err));
    return pf_buffer_append(&rows->ends, &rows->keys.length, sizeof(size_t), err);
}

/* Appends the key of the node at the position that an endpoint gives; under --on-error skip, null if there is none. */
static sluice_status put_numbered(splitter *s, const imp_table *table, const imp_mapping *mapping, int end,
                                  sluice_error *err)
{
    imp_job *job = s->job;
    uint32_t node = end ? mapping->type->to : mapping->type->from;
    const numbered_rows *rows = &s->numbered[node];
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
    return imp_stream_put(mapping->stream, job->key.data, job->key.length, err);
}

/* `target` replaces the cell of the mapping's target field; NULL. */
static sluice_status extract_row(splitter *s, const imp_table *table, const imp_mapping *mapping, const wk_cell *target,
                                 sluice_error *err)
{
    imp_job *job = s->job;
    uint32_t type = number_of(job, mapping->type);
    /* A list may repeat an item, but a type with a key has one edge for each pair. */
    const bool distinct = mapping->distinct || (mapping->form > IMP_FORM_ONE && mapping->type->edge &&
                                                mapping->type->identity == ST_EDGE_KEYED);
    imp_key *added = NULL;

    if (s->key_sets[type] && imp_has_value(table, mapping->keys[0])) {
        PF_TRY(imp_key_set(job, target ? target : &table->cells[mapping->keys[0]], key_type(mapping->type), err));
        PF_TRY(imp_key_add(job, s->key_sets[type], &added, err));
        memset(s->sought[type], 0, sizeof *s->sought);
    }
    job->key.length = 0;
    if (!mapping->stream && s->numbered[type].wanted)
        return number_row(job, &s->numbered[type], table, mapping, err);
    if (!mapping->stream || (mapping->if_missing && !added))
        return SLUICE_OK;
    for (uint32_t i = 0; i < mapping->count; i++) {
        const wk_cell *cell = target && i == mapping->target_field ? target : &table->cells[mapping->sources[i]];
        if (cell->kind == WK_CELL_ABSENT && job->options.mode == CO_LOAD_UPSERT)
            return imp_fail(table, table->line, SLUICE_INPUT_SYNTAX,
                            "give it a value or null, or use flat JSON Lines of one type", err,
                            "column %s is absent, and an upsert through a mapping would erase its value",
                            table->columns[mapping->sources[i]].name);
        int end = mapping->by_position[1] && strncmp(mapping->headings[i].text, "to", 2) == 0;
        if (mapping->by_position[end] && mapping->sources[i] == mapping->keys[end])
            PF_TRY(put_numbered(s, table, mapping, end, err));
        else if (mapping->has_labels && i + 1 == mapping->count)
            PF_TRY(mapping->type->edge ? put_label(job, cell, err) : put_labels(s, mapping->type, cell, err));
        else
            PF_TRY(put_cell(job, cell, table->graphml ? ST_STRING : mapping->types[i], err)); /* its json is text */
    }
    if (s->numbered[type].wanted)
        PF_TRY(number_row(job, &s->numbered[type], table, mapping, err));
    if (distinct) {
        size_t length = job->key.length;
        for (uint32_t i = 0; i < mapping->count; i++) /* another file may have other columns */
            PF_TRY(pf_buffer_append(&job->key, mapping->headings[i].text, mapping->headings[i].length + 1, err));
        PF_TRY(imp_key_add(job, s->row_sets + type, &added, err));
        job->key.length = length;
        s->duplicates += !added;
    }
    job->missing_nodes += mapping->if_missing;
    /* A retry stores nothing, and an older release's receipt has the digest of unmarked rows (retry.c). */
    const bool marks_absent = job->options.mode == CO_LOAD_SYNC && !job->repeats;
    return distinct && !added ? SLUICE_OK : end_row(job, table, mapping, marks_absent, err);
}

/* Has the loader reject the current record, so that it counts and is reported like any other bad row. */
static sluice_status put_rejected(imp_job *job, const imp_table *table, const imp_mapping *mapping,
                                  const wk_fault *fault, sluice_status code, sluice_error *err)
{
    pf_buffer *row = &job->key;

    row->length = 0;
    PF_TRY(imp_put_field(row, table->record.text, table->record.length, true, err));
    PF_TRY(imp_put_field(row, fault->text, strlen(fault->text), true, err));
    PF_TRY(pf_buffer_append_format(row, err, "!%llu", (unsigned long long)table->line));
    if (code != SLUICE_INPUT_SYNTAX)
        PF_TRY(pf_buffer_append_format(row, err, ":%d", (int)code));
    PF_TRY(pf_buffer_append(row, "\n", 1, err));
    return imp_stream_put(mapping->stream, row->data, row->length, err);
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

    if (key)
        return extract_row(row->splitter, row->table, row->mapping, key, err);
    if (job->options.skip_bad_rows)
        return put_rejected(job, row->table, row->mapping, fault, fault->code, err);
    return imp_fail(row->table, row->table->line, fault->code,
                    job->options.mode == CO_LOAD_SYNC
                        ? "correct the reference or the nodes"
                        : "correct the reference or the nodes, or add --on-error skip to skip such edges",
                    err, "%s", fault->text);
}

static sluice_status extract(splitter *s, const imp_table *table, const imp_mapping *mapping, sluice_error *err)
{
    return mapping->form
               ? imp_each_target(s->job, table, mapping, extract_target, &(linked_row){s, table, mapping}, err)
               : extract_row(s, table, mapping, NULL, err);
}

/* Passes a malformed record on to the loader once, unless the loader reads the file itself. */
static sluice_status extract_malformed(splitter *s, const imp_table *table, sluice_error *err)
{
    const imp_mapping *first = table->mappings;

    for (uint32_t i = 0; i < table->mapping_count; i++)
        if (s->numbered[number_of(s->job, table->mappings[i].type)].wanted)
            return imp_fail(table, table->line, table->fault->code,
                            "repair this row: edges give positions, which skipping it could shift", err, "%s",
                            table->fault->text);
    for (uint32_t i = 0; i < table->mapping_count; i++)
        if (!table->mappings[i].stream)
            return SLUICE_OK;
    if ((first->type->edge || first->if_missing) != s->second_pass)
        return SLUICE_OK;
    return put_rejected(s->job, table, first, table->fault, SLUICE_INPUT_SYNTAX, err);
}

bool imp_selects(const imp_job *job, const imp_table *table, const imp_mapping *mapping)
{
    for (const imp_condition *c = mapping->where; c < mapping->where + mapping->where_count; c++) {
        const wk_cell *cell = &table->cells[c->column];
        bool valued = imp_has_value(table, c->column);
        if (mapping->type->edge && !mapping->form && c->column == mapping->keys[1] &&
            key_type(&job->schema->types[mapping->type->to]) != ST_STRING)
            valued &= !imp_is_null_word(cell);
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
        if (last->row != s->rows || last->column != mapping->keys[end]) {
            PF_TRY(imp_key_set(s->job, &table->cells[mapping->keys[end]], key_type(&s->job->schema->types[node]), err));
            *last = (struct sought){s->rows, mapping->keys[end], imp_key_find(s->job, s->key_sets[node]) != NULL};
        }
        *found += last->found;
    }
    return SLUICE_OK;
}

/* A file can have thousands of shared types. This rules most of them out without a lookup. */
static bool lacks_source(const splitter *s, const imp_mapping *mapping)
{
    const struct sought *last = &s->sought[mapping->type->from][0];
    return mapping->by_endpoints && mapping->has_labels && last->row == s->rows && last->column == mapping->keys[0] &&
           !last->found;
}

static void mark_used(imp_table *table, const imp_mapping *mapping, uint64_t row)
{
    for (uint32_t i = 0; i < mapping->count; i++)
        table->columns[mapping->sources[i]].used_at = row;
    for (uint32_t i = 0; i < mapping->where_count; i++)
        table->columns[mapping->where[i].column].used_at = row;
}

static sluice_status check_used(const splitter *s, const imp_table *table, bool values_only, sluice_error *err)
{
    for (uint32_t i = 0; i < table->count && !s->job->options.ignore_unknown; i++)
        if (table->columns[i].used_at != s->rows && !table->columns[i].ignored &&
            (!values_only || imp_has_value(table, i)))
            return imp_fail(table, values_only ? table->line : 0, SLUICE_INPUT_SYNTAX,
                            "add it to \"columns\" or \"ignore\", or use --ignore-unknown", err,
                            "the plan does not map column \"%s\"", table->columns[i].name);
    return SLUICE_OK;
}

static sluice_status split_row(void *context, imp_table *table, sluice_error *err)
{
    splitter *s = context;
    const imp_mapping *best = NULL;
    int most = -1;
    bool selected = false;

    if (table->fault)
        return extract_malformed(s, table, err);
    s->rows++;
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
        int found = 0;
        if (lacks_source(s, m) || !imp_selects(s->job, table, m))
            continue;
        selected = true;
        mark_used(table, m, s->rows);
        if ((m->type->edge || m->if_missing) != s->second_pass)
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
    return selected ? check_used(s, table, true, err) : SLUICE_OK;
}

static sluice_status need_keys(splitter *s, uint32_t number, sluice_error *err)
{
    imp_job *job = s->job;
    const st_type_def *type = &job->schema->types[number];

    if (s->key_sets[number])
        return SLUICE_OK;
    s->key_sets[number] = ++job->sets;
    for (uint32_t t = 0; imp_replaces_types(job) && !type->shared && t < job->table_count; t++)
        for (uint32_t i = 0; i < job->tables[t].mapping_count; i++)
            if (job->tables[t].mappings[i].type == type)
                return SLUICE_OK;
    return imp_keys_of_graph(job, type->name, job->sets, err);
}

/* A sync makes the nodes equal to the endpoints, which have only keys and belong to no part of the type. */
static sluice_status check_synced_endpoints(imp_job *job, const imp_table *table, const st_type_def *node,
                                            sluice_error *err)
{
    uint32_t kept = 0;

    PF_TRY(co_load_count_kept(&job->options, job->schema, node, &kept, err));
    bool listed = node->property_count == node->key_count + kept;
    for (uint32_t t = 0; t < job->table_count; t++)
        for (uint32_t i = 0; i < job->tables[t].mapping_count; i++)
            listed |= job->tables[t].mappings[i].type == node && !job->tables[t].mappings[i].if_missing;
    if (listed && !job->options.where)
        return SLUICE_OK;
    return imp_fail(table, 0, SLUICE_USAGE, "add the file of all its nodes, or create them first with --mode upsert",
                    err, "--mode sync cannot make nodes of %s from endpoints: %s", node->name,
                    listed ? "--where covers only some of them" : "it would erase their other properties");
}

static sluice_status add_input(splitter *s, imp_table *table, imp_mapping *mapping, sluice_error *err)
{
    imp_job *job = s->job;
    co_load_input input = table->given;

    input.type = mapping->type->name;
    input.dialect = NULL;
    mark_used(table, mapping, s->rows);
    bool named = s->numbered[number_of(job, mapping->type)].wanted && !mapping->type->key_count;
    if (mapping->as_is && s->numbered[number_of(job, mapping->type)].wanted)
        return imp_fail(table, 0, SLUICE_INPUT_SYNTAX, NULL, err,
                        "edges give positions in %s, so its mapping needs \"columns\"", mapping->type->name);
    if (!named)
        PF_TRY(try_in_place(job, table, mapping, &input, err));
    if (!input.dialect) {
        wk_dialect *dialect;
        if (table->sampled)
            PF_TRY(imp_need_all_rows(job, err));
        PF_TRY(imp_stream_new(job, &mapping->stream, err));
        IMP_NEW(job, dialect, 1);
        *dialect = imp_extracted_dialect(table);
        const uint32_t fields = mapping->count > 0 ? mapping->count + named : 1; /* before the line; see end_row */
        mapping->headings[mapping->count] = (wk_name){named ? "_row_id" : ":IGNORE", 7};
        mapping->headings[fields] = (wk_name){":IGNORE", 7};
        input = (co_load_input){input.type,
                                input.path,
                                job->scratch,
                                .dialect = dialect,
                                .source = &mapping->stream->source,
                                .remap = {mapping->headings, fields + 1, .extracted = true}};
        job->remapped = true;
    }
    input.remap.partitions = mapping->if_missing ? NULL : table->given.remap.partitions;
    if (mapping->if_missing && job->options.mode == CO_LOAD_SYNC)
        PF_TRY(check_synced_endpoints(job, table, mapping->type, err));
    if (mapping->if_missing)
        PF_TRY(need_keys(s, number_of(job, mapping->type), err));
    for (int end = 0; mapping->by_endpoints && end < 2; end++)
        PF_TRY(need_keys(s, end ? mapping->type->to : mapping->type->from, err));
    return pf_buffer_append(&job->inputs, &input, sizeof input, err);
}

/* A table with the link's nodes, if none has its column or its edges; else NULL. */
static imp_table *find_unlinked_table(imp_job *job, const imp_stored_link *link)
{
    imp_table *found = NULL;

    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            if (strcmp(m->type->name, link->edges->name) == 0)
                return NULL;
            if (m->if_missing || strcmp(m->type->name, link->node->name) != 0)
                continue;
            for (uint32_t i = 0; i < m->count; i++)
                if (imp_equals(wk_heading_split(m->headings[i].text, m->headings[i].length).name, link->column->name))
                    return NULL;
            found = m->as_is ? found : table;
        }
    return found;
}

static sluice_status is_kept(const imp_job *job, const imp_record *record, const imp_stored_link *link, bool *ret_kept,
                             sluice_error *err)
{
    wk_keep keep;
    const sluice_status status =
        wk_keep_open(record->schema, job->options.keep, job->options.keep_count, false, &keep, err);

    *ret_kept = false;
    for (size_t i = 0; status == SLUICE_OK && i < keep.entries.count; i++)
        *ret_kept |= strcmp(keep.entries.items[i].property, link->column->name) == 0 &&
                     wk_keep_entry_extent(&keep.entries.items[i], link->node) != ST_NO_ROWS;
    wk_keep_close(&keep);
    return status;
}

/* A sync or overwrite empties a linked column that its files lack. An input without rows then deletes the link's edges. */
static sluice_status add_emptied_links(splitter *s, sluice_error *err)
{
    imp_job *job = s->job;
    const imp_record *record = imp_recalled_record(job);

    if (!record || (job->options.mode != CO_LOAD_SYNC && job->options.mode != CO_LOAD_OVERWRITE))
        return SLUICE_OK;
    for (size_t i = 0; i < record->links.count; i++) {
        const imp_stored_link *link = &record->links.items[i];
        imp_table *table = find_unlinked_table(job, link);
        imp_mapping edges = {.type = st_schema_find(job->schema, link->edges->name), .count = 2, .form = IMP_FORM_ONE};
        bool kept;
        if (!table || !edges.type)
            continue;
        PF_TRY(is_kept(job, record, link, &kept, err));
        if (kept)
            continue;
        IMP_NEW(job, edges.headings, edges.count + 1);
        IMP_NEW(job, edges.sources, edges.count);
        edges.headings[0] = (wk_name){"from", 4};
        edges.headings[1] = (wk_name){"to", 2};
        PF_TRY(add_input(s, table, &edges, err));
        co_load_input *added = (co_load_input *)(void *)(job->inputs.data + job->inputs.length) - 1;
        added->path = imp_format(job, "the missing column %s of %s", link->column->name, added->path);
    }
    return SLUICE_OK;
}

/* A matrix has a node for each row and column that its size line states, also for those without entries. */
static sluice_status extract_matrix_nodes(splitter *s, imp_table *table, const imp_mapping *mapping, sluice_error *err)
{
    uint32_t column = mapping->keys[0];
    uint64_t count = mapping->if_missing && mapping->count == 1 && column < 2 ? table->dialect.matrix_size[column] : 0;
    char text[ST_SCALAR_TEXT_MAX];

    if (count > IMP_UNLISTED_MAX + table->input.source.size) {
        op_note(s->job->call, "warning: %s: the matrix has too many empty %s; only those with entries become nodes",
                table->given.path, column ? "columns" : "rows");
        return SLUICE_OK;
    }
    table->line = table->dialect.skip_lines;
    for (uint64_t id = 1; id <= count; id++) {
        table->cells[column] = (wk_cell){WK_CELL_BARE, text, st_format_u64(id, text)};
        sluice_status status = extract(s, table, mapping, err);
        table->cells[column] = (wk_cell){WK_CELL_ABSENT, "", 0};
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status split_table(splitter *s, imp_table *table, sluice_error *err)
{
    const bool skips = s->job->options.skip_bad_rows;
    bool needed = false, rejects_records = false;

    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
        needed |=
            (m->type->edge || m->if_missing) == s->second_pass &&
            (m->stream || s->key_sets[number_of(s->job, m->type)] || s->numbered[number_of(s->job, m->type)].wanted);
    s->duplicates = 0;
    for (uint32_t i = 0; skips && i < table->mapping_count; i++)
        rejects_records |= table->mappings[i].to_column != NULL;
    if (needed)
        PF_TRY(imp_scan_run(&(imp_scan){s->job, table, IMP_ALL_ROWS, split_row, s, .with_malformed = skips,
                                        .shows_records = rejects_records},
                            err));
    for (uint32_t i = 0; s->second_pass && i < table->mapping_count; i++)
        PF_TRY(extract_matrix_nodes(s, table, &table->mappings[i], err));
    if (s->duplicates)
        op_on_info(s->job->call, imp_format(s->job, "%s: dropped duplicate rows: %llu", table->given.path,
                                            (unsigned long long)s->duplicates));
    const load_input *file = &s->job->spec.inputs[table->number];
    return pf_input_check(file->file, &file->identity, err);
}

sluice_status imp_split(imp_job *job, sluice_error *err)
{
    splitter s = {.job = job, .row_sets = job->sets + 1, .rows = 1};

    job->sets += job->schema->type_count;
    job->inputs.length = 0;
    job->missing_nodes = 0;
    imp_keys_clear(job);
    IMP_NEW(job, s.key_sets, job->schema->type_count);
    IMP_NEW(job, s.sought, job->schema->type_count);
    IMP_NEW(job, s.numbered, job->schema->type_count);
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
            for (int end = 0; end < 2; end++)
                if (m->by_position[end])
                    s.numbered[end ? m->type->to : m->type->from].wanted = true;
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        for (uint32_t i = 0; i < table->mapping_count; i++)
            PF_TRY(add_input(&s, table, &table->mappings[i], err));
        if (table->mapping_count && !table->mappings[0].as_is && !table->json && !table->skip_other_rows)
            PF_TRY(check_used(&s, table, false, err));
    }
    PF_TRY(add_emptied_links(&s, err));
    sluice_status status = imp_lookups_open(job, err);
    for (int pass = 0; pass < 2; pass++, s.second_pass = true)
        for (uint32_t i = 0; i < job->table_count && status == SLUICE_OK; i++)
            status = split_table(&s, &job->tables[i], err);
    for (uint32_t i = 0; i < job->schema->type_count; i++) {
        pf_buffer_free(&s.numbered[i].keys);
        pf_buffer_free(&s.numbered[i].ends);
    }
    imp_lookups_close(job);
    PF_TRY(status);
    imp_note_unmapped(job);
    imp_keys_clear(job);
    job->options.inputs = (const void *)job->inputs.data;
    job->options.input_count = (uint32_t)(job->inputs.length / sizeof *job->options.inputs);
    return job->arena.failed ? pf_fail_memory(err) : imp_streams_flush(job, err);
}

/* ---- checking rows without a graph ---- */

typedef struct row_check {
    const imp_table *table;
    wk_rows *rows;
    wk_fault fault;
} row_check;

static sluice_status check_row(void *context, wk_record *record, sluice_error *err)
{
    row_check *check = context;
    wk_rows_reset(check->rows);
    PF_TRY(wk_rows_add(check->rows, record, &check->fault, err));
    check->fault.line = record->line;
    return check->fault.present ? wk_fault_fail(&check->fault, check->table->given.path, err) : SLUICE_OK;
}

static sluice_status check_input(imp_job *job, imp_table *table, const co_load_input *given, sluice_error *err)
{
    const st_type_def *type = st_schema_find(job->schema, given->type);
    wk_columns columns = {job->schema, type, job->options.ignore_unknown,
                          .names_rows = !type->edge && !type->key_count};
    wk_input input = table->input;
    row_check check = {.table = table, .fault = {.line = 1, .argument = table->number}};

    input.remap = given->remap;
    if (input.remap.extracted) {
        input = (wk_input){.dialect = given->dialect, .source = *given->source, .remap = given->remap};
        wk_input_prepare(&input, WK_FORMAT_CSV);
    }
    for (int end = 0; type->edge && end < 2; end++)
        columns.named[end] = job->schema->types[end ? type->to : type->from].key_count == 0;
    PF_TRY(input.format->map(&input, &input, &columns, &check.fault, err));
    sluice_status status = check.fault.present ? wk_fault_fail(&check.fault, given->path, err)
                                               : wk_rows_make(&input, &columns, &check.rows, err);
    if (status == SLUICE_OK)
        status = imp_each_record(job, table, &input, &columns, check_row, &check, err);
    wk_rows_free(check.rows);
    wk_mapping_free(&columns.mapping);
    return status;
}

sluice_status imp_check_rows(imp_job *job, sluice_error *err)
{
    const co_load_input *input = job->options.inputs;
    for (uint32_t t = 0; t < job->table_count; t++)
        for (uint32_t i = 0; i < job->tables[t].mapping_count; i++)
            PF_TRY(check_input(job, &job->tables[t], input++, err));
    return SLUICE_OK;
}
