/*
 * Turns mappings into inputs of the loader. A mapping that takes all rows of a table only renames its columns, and the
 * workers read the file. The rows of other mappings are extracted (extract.c).
 */
#include "ops/input/import/extract.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "ops/input/import/supplied.h"
#include "ops/input/import/value_formats.h"
#include "worker/load/absent.h"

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
    for (uint32_t i = 0; i < mapping->type->property_count; i++) /* the loader would take it for that property */
        if (!same && imp_equals(heading.name, mapping->type->properties[i].name))
            return false;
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
        mapping->omits_dangling || mapping->from_row || table->partitions || table->document || table->envelope ||
        table->as_text)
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
    return job->sampled ? imp_list_inferred(job, table, mapping->type, &input->remap, err) : SLUICE_OK;
}

/* ---- inputs ---- */

/* Endpoints only add nodes. A node without edges may have any other origin, so only an input that lists the type replaces it. */
static bool only_gains_nodes(const imp_job *job, const st_type_def *node)
{
    for (uint32_t t = 0; t < job->table_count; t++)
        for (uint32_t i = 0; i < job->tables[t].mapping_count; i++)
            if (job->tables[t].mappings[i].type == node && !job->tables[t].mappings[i].if_missing)
                return false;
    return true;
}

static sluice_status need_keys(imp_extraction *s, uint32_t number, imp_reliance reliance, sluice_error *err)
{
    imp_job *job = s->job;
    const st_type_def *type = &job->schema->types[number];

    if (!s->key_sets[number])
        s->key_sets[number] = ++job->sets;
    else if (reliance <= s->reliances[number])
        return SLUICE_OK;
    s->reliances[number] = reliance;
    const bool is_replaced = imp_replaces_types(job) && !type->shared && !only_gains_nodes(job, type);
    for (uint32_t t = 0; is_replaced && t < job->table_count; t++)
        for (uint32_t i = 0; i < job->tables[t].mapping_count; i++)
            if (job->tables[t].mappings[i].type == type)
                return SLUICE_OK;
    return imp_include_stored_keys(job, s->key_sets[number], type->name, reliance, err);
}

/* The loader checks the values of a sampled table only where it reads the file itself. A link between types of the graph has
 * none that inference relies on. */
static bool may_extract_sampled(imp_job *job, const imp_table *table, const imp_mapping *mapping)
{
    return job->base && st_schema_find(job->base, mapping->type->name) && imp_linked_property(job, table, mapping);
}

static sluice_status check_synced_endpoints(imp_job *job, const imp_table *table, const st_type_def *node,
                                            sluice_error *err)
{
    if (!job->options.where || only_gains_nodes(job, node))
        return SLUICE_OK;
    return imp_fail(table, 0, SLUICE_USAGE,
                    "add them to the file of its nodes, or create them first with --mode upsert", err,
                    "--mode sync cannot make nodes of %s from endpoints: --where covers only some of them", node->name);
}

/* A plan and an export state the types of their columns. */
static bool has_guessed_floats(const imp_job *job, const imp_table *table)
{
    return table->format == WK_FORMAT_CSV && !job->entries && !job->exported && imp_guards_floats(job);
}

/* Nodes from endpoints and the edges of links have no properties, whatever their file gives to other types. */
static void describe_source(imp_job *job, const imp_table *table, imp_mapping *mapping, co_load_input *input)
{
    input->is_link = mapping->follows_node = imp_linked_property(job, table, mapping) != NULL;
    const bool has_properties = !mapping->if_missing && !input->is_link;

    input->is_followed = imp_is_followed(job, mapping);
    if (input->is_followed)
        job->options.skipped = &job->skipped;
    input->supplied = has_properties ? table->given.supplied : (co_load_supplied){.is_known = true};
    input->only_adds = mapping->if_missing && only_gains_nodes(job, mapping->type);
    input->is_sparse = has_properties && (table->json || table->given.is_sparse);
    input->remap.is_sparse = input->is_sparse && input->remap.extracted;
    input->remap.surveyed = has_properties && has_guessed_floats(job, table) ? &table->dialect : NULL;
    input->has_guessed_key =
        has_properties && (imp_has_guessed_key(job, mapping->type) || imp_guesses_node_key(job, mapping->type));
}

static sluice_status add_input(imp_extraction *s, imp_table *table, imp_mapping *mapping, sluice_error *err)
{
    imp_job *job = s->job;
    co_load_input input = table->given;

    input.type = mapping->type->name;
    input.dialect = NULL;
    imp_mark_used(table, mapping, s->rows);
    bool named = s->numbered[imp_type_number(job, mapping->type)].wanted && !mapping->type->key_count;
    if (mapping->as_is && s->numbered[imp_type_number(job, mapping->type)].wanted)
        return imp_fail(table, 0, SLUICE_INPUT_SYNTAX, NULL, err,
                        "edges give positions in %s, so its mapping needs \"columns\"", mapping->type->name);
    if (!named)
        PF_TRY(try_in_place(job, table, mapping, &input, err));
    if (input.dialect && table->format == WK_FORMAT_CSV && !table->unpacked)
        input.opened = &job->spec.inputs[table->number];
    if (!input.dialect) {
        wk_dialect *dialect;
        if (table->sampled && !may_extract_sampled(job, table, mapping))
            PF_TRY(imp_need_all_rows(job, err));
        PF_TRY(imp_scratch_open(job, err));
        PF_TRY(imp_stream_new(job, &mapping->stream, err));
        IMP_NEW(job, dialect, 1);
        *dialect = imp_extracted_dialect(table);
        const bool has_row_id = named || mapping->from_row;
        const uint32_t fields = mapping->count > 0 ? mapping->count + has_row_id : 1; /* before the line; see end_row */
        mapping->headings[mapping->count] = (wk_name){named ? "_row_id" : ":IGNORE", 7};
        if (mapping->from_row)
            mapping->headings[mapping->count] = (wk_name){"from", 4};
        mapping->headings[fields] = (wk_name){":IGNORE", 7};
        input = (co_load_input){input.type,
                                input.path,
                                job->scratch,
                                .dialect = dialect,
                                .source = &mapping->stream->source,
                                .remap = {mapping->headings, fields + 1, .extracted = true}};
        job->remapped = true;
    }
    describe_source(job, table, mapping, &input);
    if (mapping->has_only_defaults && !mapping->from_row && job->options.mode == CO_LOAD_SYNC)
        PF_TRY(imp_keeps_absent(job, table, &job->schema->types[mapping->type->from], mapping->properties[0],
                                &input.only_adds, err));
    input.remap.partitions = mapping->if_missing ? NULL : table->given.remap.partitions;
    if (mapping->if_missing && job->options.mode == CO_LOAD_SYNC)
        PF_TRY(check_synced_endpoints(job, table, mapping->type, err));
    if (mapping->if_missing)
        PF_TRY(need_keys(s, imp_type_number(job, mapping->type), IMP_LIKE_LOADER, err));
    for (int end = 0; mapping->by_endpoints && end < 2; end++)
        PF_TRY(need_keys(s, end ? mapping->type->to : mapping->type->from, IMP_ON_SOUGHT, err));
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
            found = table;
        }
    return found;
}

/* Adds an input without rows, which empties the type. */
static sluice_status add_empty_input(imp_job *job, co_load_input input, sluice_error *err)
{
    static const wk_dialect without_header = {.format = "jsonl"};
    imp_stream *stream = NULL;

    PF_TRY(imp_scratch_open(job, err));
    PF_TRY(imp_stream_new(job, &stream, err));
    input.scratch = job->scratch;
    input.dialect = &without_header;
    input.source = &stream->source;
    input.may_be_empty = true;
    input.supplied.is_known = true;
    return pf_buffer_append(&job->inputs, &input, sizeof input, err);
}

static bool has_input(const imp_job *job, const char *type)
{
    const co_load_input *inputs = (const void *)job->inputs.data;

    for (size_t i = 0; i < job->inputs.length / sizeof *inputs; i++)
        if (strcmp(inputs[i].type, type) == 0)
            return true;
    return false;
}

/* The edges of a link go if a sync or an overwrite empties its column, because the files lack that. */
static sluice_status add_emptied_links(imp_job *job, sluice_error *err)
{
    const imp_record *record = imp_recalled_record(job);

    if (!record || (job->options.mode != CO_LOAD_SYNC && job->options.mode != CO_LOAD_OVERWRITE))
        return SLUICE_OK;
    for (size_t i = 0; i < record->links.count; i++) {
        const imp_stored_link *link = &record->links.items[i];
        const imp_table *table = find_unlinked_table(job, link);
        bool is_kept;
        if (!table || !st_schema_find(job->schema, link->edges->name) || has_input(job, link->edges->name))
            continue;
        const co_load_input source = {.supplied = table->given.supplied, .is_sparse = table->json};
        PF_TRY(co_load_keeps(&job->options, &source, record->schema, link->node, link->column->name, &is_kept, err));
        const char *path = imp_format(job, "the missing column %s of %s", link->column->name, table->given.path);
        if (!is_kept)
            PF_TRY(add_empty_input(job, (co_load_input){link->edges->name, path, .is_derived = true, .is_link = true},
                                   err));
    }
    return SLUICE_OK;
}

/* A sync of a file with labels also covers the types whose last row has left it. Of a shared type, it covers only the file's labels (sharing.c). */
static sluice_status add_vanished_types(imp_job *job, sluice_error *err)
{
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const imp_reading *reading = imp_find_synced_version(job, table);
        for (size_t i = 0; reading && i < reading->filled.count; i++) {
            const st_type_def *type = reading->filled.items[i].type;
            if (st_schema_find(job->schema, type->name) && !has_input(job, type->name))
                PF_TRY(add_empty_input(job, (co_load_input){type->name, .path = table->given.path}, err));
        }
    }
    return SLUICE_OK;
}

/* Could the inputs repeat stored rows unnoticed? The edges of a link cannot, since the key of their node would be refused. */
static bool may_repeat_rows(imp_job *job)
{
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            const bool has_key = m->type->edge ? m->type->identity == ST_EDGE_KEYED : m->type->key_count > 0;
            if ((!has_key || st_has_generated_key(m->type)) && !imp_linked_property(job, table, m))
                return true;
        }
    return false;
}

sluice_status imp_split(imp_job *job, sluice_error *err)
{
    imp_extraction s = {.job = job, .rows = 1};

    job->inputs.length = 0;
    imp_keys_clear(job);
    IMP_NEW(job, s.key_sets, job->schema->type_count);
    IMP_NEW(job, s.reliances, job->schema->type_count);
    IMP_NEW(job, s.numbered, job->schema->type_count);
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            for (int end = 0; end < 2; end++)
                if (m->by_position[end])
                    s.numbered[end ? m->type->to : m->type->from] = (imp_numbered_rows){true, .has_positions = true};
            if (m->from_row)
                s.numbered[m->type->from].wanted = true;
        }
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        for (uint32_t i = 0; i < table->mapping_count; i++)
            PF_TRY(add_input(&s, table, &table->mappings[i], err));
        if (table->mapping_count && !table->mappings[0].as_is && !table->json && !table->skip_other_rows)
            PF_TRY(imp_check_used(&s, table, false, err));
    }
    PF_TRY(add_emptied_links(job, err));
    PF_TRY(add_vanished_types(job, err));
    PF_TRY(imp_require_linked_columns(job, err));
    PF_TRY(imp_lookups_open(job, err));
    PF_TRY(imp_extract(&s, err));
    imp_note_unmapped(job);
    job->options.checks_repeats &= may_repeat_rows(job);
    imp_keys_clear(job);
    job->options.inputs = (const void *)job->inputs.data;
    job->options.input_count = (uint32_t)(job->inputs.length / sizeof *job->options.inputs);
    return job->arena.failed ? pf_fail_memory(err) : imp_streams_flush(job, err);
}
