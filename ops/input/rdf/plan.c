/*
 * The order of the steps of an RDF import, and its last one: the schema and the inputs of the load (rdf.h).
 *
 * The schema goes through the text of a plan without inputs (ops/input/import/plan.c), so it joins the graph's as that of any import
 * does. RDF has no schema that a new file could contradict. So the type of the nodes gains properties and labels without --evolve,
 * but no column changes: what does not fit one goes to `_extra`.
 */
#include "adapters/load/load_supplied.h"
#include "coord/pool/memory.h"
#include "ops/input/import/import.h"
#include "ops/input/passes/stored.h"
#include "ops/input/rdf/triples.h"
#include "platform/process/memory.h"
#include "store/schema/labels.h"
#include "worker/ingest/foreign.h"
#include <inttypes.h>

#define FEW_COLUMNS                                                                                                    \
    32u /* every row pays for each column, so beyond these a property must be frequent, or the graph small */
#define MANY_COLUMNS 256u
#define RARE_SHARE   50u /* a frequent property is on one of so many nodes */
#define FEW_CELLS    (UINT64_C(1) << 22)
#define NAMES_SHOWN  8u
#define TERM_BYTES   512u /* of a worker's memory, besides the copies of its text */
#define TERM_COPIES  8u

/* ---- the request ---- */

static sluice_status check_options(const imp_job *job, sluice_error *err)
{
    static const char *const for_tables[] = {"plan",  "plan-out", "key",       "endpoints",   "edge-key",
                                             "label", "link",     "positions", "date-format", "identify-by"};

    for (size_t i = 0; i < sizeof for_tables / sizeof *for_tables; i++)
        if (imp_option(job, for_tables[i])->given)
            return pf_fail(err, SLUICE_USAGE, "--%s is for tables, and does not apply to RDF", for_tables[i]);
    return SLUICE_OK;
}

bool rdf_is_node_type(const st_type_def *type)
{
    if (!type || type->edge || type->shared || type->key_count != 1)
        return false;
    const st_property *key = &type->properties[type->key[0]];
    return key->type == ST_STRING && strcmp(key->name, RDF_KEY) == 0;
}

sluice_status rdf_check_request(const imp_job *job, sluice_error *err)
{
    const st_type_def *type = job->base ? st_schema_find(job->base, RDF_NODE_TYPE) : NULL;

    PF_TRY(check_options(job, err));
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        if (!wk_is_rdf_format(table->dialect.format))
            return imp_fail(table, 0, SLUICE_USAGE,
                            "import them one after the other; --format ntriples reads all files as N-Triples", err,
                            "this file is not RDF, but another input is");
        if (table->given.type[0] && strcmp(table->given.type, RDF_NODE_TYPE) != 0)
            return imp_fail(table, 0, SLUICE_USAGE, "give the file without a name before it", err,
                            "the labels of RDF come from rdf:type, so the file cannot be imported as %s",
                            table->given.type);
    }
    if (!type || rdf_is_node_type(type))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE,
            "the graph's type " RDF_NODE_TYPE " cannot hold RDF, which needs nodes with the string key " RDF_KEY);
    pf_hint(err, "import into a new graph, or rename that type and its label with `schema apply`");
    return SLUICE_USAGE;
}

/* The loader sees all files as one, so it would not notice that one of them is empty. */
static sluice_status check_empty_files(const rdf_import *import, sluice_error *err)
{
    const imp_job *job = import->job;

    for (uint32_t i = 0; i < job->table_count; i++) {
        if (import->files[i].triples > 0)
            continue;
        if (job->base && (job->options.mode == CO_LOAD_SYNC || job->options.mode == CO_LOAD_OVERWRITE) &&
            !job->options.max_deleted.text)
            return imp_fail(&job->tables[i], 0, SLUICE_CONSTRAINT_CHECK,
                            "if the input is complete, allow that with --max-deleted, such as --max-deleted 100%", err,
                            "the file has no triples, so the import would delete all that it had");
        op_warn_of_input(job->call, OP_WARN_FILE_SKIPPED, job->tables[i].given.path, "the file has no triples");
    }
    return SLUICE_OK;
}

/* ---- the schema ---- */

static const uint64_t *shapes_of(const rdf_import *import, const rdf_term *term)
{
    return import->shapes[term - import->terms.items];
}

static unsigned find_usual_shape(const uint64_t *shapes)
{
    unsigned usual = 0;

    for (unsigned shape = 1; shape < RDF_OTHER_VALUE; shape++)
        usual = shapes[shape] > shapes[usual] ? shape : usual;
    return usual;
}

/* `column` is ST_JSON if the term has none. */
static bool has_misfits(const uint64_t *shapes, st_type column)
{
    for (unsigned shape = 0; shape < RDF_SHAPES; shape++)
        if (shapes[shape] > 0 && (shape >= RDF_OTHER_VALUE || rdf_shape_type(shape) != column))
            return true;
    return false;
}

static bool includes_lists(const uint64_t *shapes)
{
    uint64_t lists = shapes[RDF_OTHER_LIST];

    for (unsigned shape = RDF_COLUMN_KINDS; shape < RDF_OTHER_VALUE; shape++)
        lists += shapes[shape];
    return lists > 0;
}

static bool deserves_column(const rdf_import *import, uint64_t filled, uint32_t columns)
{
    return filled > 0 && columns < MANY_COLUMNS &&
           (columns < FEW_COLUMNS || filled >= import->nodes / RARE_SHARE || import->nodes < FEW_CELLS / columns);
}

static sluice_status add_field(rdf_import *import, const char *name, uint32_t *ret_field, sluice_error *err)
{
    *ret_field = (uint32_t)import->fields.count;
    return PF_ARRAY_PUSH(&import->fields, err, (wk_name){name, strlen(name)});
}

/* Lists the fields of the nodes, and declares the columns that the graph lacks. A term that earlier imports have left in `_extra`
 * stays there, since a sync would otherwise rewrite all its nodes. */
static sluice_status put_properties(rdf_import *import, const st_type_def *stored, st_json *json, sluice_error *err)
{
    uint32_t columns = stored ? stored->property_count : 1;
    bool spills = false;
    rdf_term **ranked;

    PF_TRY(add_field(import, RDF_KEY, &(uint32_t){0}, err));
    PF_TRY(rdf_rank_terms(import, RDF_PROPERTY, &ranked, err));
    op_put_text(json, RDF_KEY, "string");
    for (rdf_term *term; (term = *ranked) && term->triples > 0; ranked++) {
        const uint64_t *shapes = shapes_of(import, term);
        const unsigned usual = find_usual_shape(shapes);
        const int at = stored ? st_type_find_property(stored, term->name) : -1;
        st_type column = at >= 0 ? stored->properties[at].type : ST_JSON;
        const bool is_added = at < 0 && !term->is_known && deserves_column(import, shapes[usual], columns);
        if (is_added) {
            column = rdf_shape_type(usual);
            op_put_text(json, term->name, imp_format(import->job, "%s?", st_type_name(column)));
            columns++;
        }
        if (is_added || at >= 0)
            PF_TRY(add_field(import, term->name, &term->field, err));
        spills |= has_misfits(shapes, column);
        term->has_lists = includes_lists(shapes);
    }
    if (!spills)
        return SLUICE_OK;
    return add_field(import, imp_plan_allow_spill(json), &import->extra_field, err);
}

static uint64_t count_terms(const rdf_import *import, rdf_role role)
{
    uint64_t count = 0;

    for (size_t i = 0; i < import->terms.count; i++)
        count += import->terms.items[i].text[0] == (char)role && import->terms.items[i].triples > 0;
    return count;
}

static bool has_column(const rdf_import *import, const rdf_term *term)
{
    (void)import;
    return term->field > 0;
}

static bool is_class(const rdf_import *import, const rdf_term *term)
{
    (void)import;
    return term->text[0] == RDF_LABEL && term->triples > 0;
}

static bool is_shared(const rdf_import *import, const rdf_term *term)
{
    return import->streams.items[term->stream].is_shared;
}

typedef bool selects_fn(const rdf_import *import, const rdf_term *term);

/* Nothing if no term is selected. */
static void put_names(const rdf_import *import, st_json *json, const char *member, selects_fn *selects)
{
    bool any = false;

    for (size_t i = 0; i < import->terms.count; i++) {
        if (!selects(import, &import->terms.items[i]))
            continue;
        if (!any)
            op_put_array(json, member);
        any = true;
        st_json_text(json, import->terms.items[i].name);
    }
    if (any)
        st_json_array_end(json);
}

static sluice_status put_node_type(rdf_import *import, st_json *json, sluice_error *err)
{
    const st_schema *base = import->job->base;

    op_put_object(json, RDF_NODE_TYPE);
    op_put_text(json, "key", RDF_KEY);
    op_put_object(json, "properties");
    PF_TRY(put_properties(import, base ? st_schema_find(base, RDF_NODE_TYPE) : NULL, json, err));
    if (count_terms(import, RDF_LABEL) > 0)
        PF_TRY(add_field(import, imp_plan_allow_labels(json), &import->label_field, err));
    st_json_object_end(json);
    put_names(import, json, "inferred", has_column);
    put_names(import, json, "other_labels", is_class);
    st_json_object_end(json);
    return SLUICE_OK;
}

/* The endpoints are the key, since a triple is in a graph only once. */
static void put_edge_type(const rdf_stream *stream, st_json *json)
{
    op_put_object(json, stream->type);
    op_put_text(json, "from", RDF_NODE_TYPE);
    op_put_text(json, "to", RDF_NODE_TYPE);
    op_put_json(json, "key", stream->is_shared ? "[\"" ST_PROPERTY_LABEL "\"]" : "[]");
    if (stream->is_shared) {
        op_put_bool(json, "shared", true);
        op_put_json(json, "properties", "{\"" ST_PROPERTY_LABEL "\":\"string\"}");
    }
    st_json_object_end(json);
}

static sluice_status plan_schema(rdf_import *import, sluice_error *err)
{
    imp_job *job = import->job;
    st_json json;

    imp_plan_begin(job, &json);
    st_json_array_end(&json);
    op_put_object(&json, "schema");
    put_names(import, &json, "shared_labels", is_shared);
    op_put_object(&json, "nodes");
    PF_TRY(put_node_type(import, &json, err));
    st_json_object_end(&json);
    op_put_object(&json, "edges");
    for (size_t i = 1; i < import->streams.count; i++)
        put_edge_type(&import->streams.items[i], &json);
    st_json_object_end(&json);
    st_json_object_end(&json);
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, true, err));
    return imp_plan_bind(job, err);
}

/* ---- the load ---- */

/* All classes, and the properties of earlier imports that no triple has now. */
static sluice_status list_supplied(const rdf_import *import, co_load_supplied *ret_supplied, sluice_error *err)
{
    const char **names;
    size_t count = 0;
    bool has_classes = false;

    IMP_NEW(import->job, names, import->terms.count + 1);
    for (const rdf_term *term = import->terms.items; term < import->terms.items + import->terms.count; term++) {
        if (term->text[0] == RDF_PROPERTY && term->is_known && term->triples == 0)
            names[count++] = imp_format(import->job, "%s", term->name);
        if (term->text[0] == RDF_LABEL && term->name) {
            names[count++] = imp_format(import->job, ":%s", term->name);
            has_classes = true;
        }
    }
    if (has_classes)
        names[count++] = co_load_labels_name;
    *ret_supplied = (co_load_supplied){true, names, .count = count};
    return SLUICE_OK;
}

static sluice_status list_inputs(rdf_import *import, sluice_error *err)
{
    static const wk_name edge_fields[] = {{"from", 4}, {"to", 2}, {ST_PROPERTY_LABEL, sizeof ST_PROPERTY_LABEL - 1}};
    static const wk_dialect dialect = {.format = "jsonl"}; /* the route has the format; this one has no header row */
    imp_job *job = import->job;
    co_load_input *inputs;

    IMP_NEW(job, inputs, import->streams.count);
    for (size_t i = 0; i < import->streams.count; i++) {
        rdf_stream *stream = &import->streams.items[i];
        rdf_stream_open(stream);
        inputs[i] = (co_load_input){.type = imp_format(job, "%s", stream->type),
                                    .path = job->tables->given.path,
                                    .scratch = import->temporaries[RDF_ROWS],
                                    .dialect = &dialect,
                                    .source = &stream->source,
                                    .remap = {.headings = edge_fields, .count = stream->is_shared ? 3 : 2},
                                    .route = &stream->route,
                                    .supplied.is_known = true};
    }
    inputs->remap = (wk_remap){.headings = import->fields.items, .count = (uint32_t)import->fields.count};
    PF_TRY(list_supplied(import, &inputs->supplied, err));
    job->options.annotate = rdf_record_names;
    job->options.annotate_context = import;
    job->options.inputs = inputs;
    job->options.input_count = (uint32_t)import->streams.count;
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

/* Each worker of the load holds the terms and the schema, and its leader also several copies of the notes that name them. */
static sluice_status fit_workers(rdf_import *import, sluice_error *err)
{
    co_load_options *options = &import->job->options;
    const uint64_t memory = options->memory ? options->memory : pf_memory_available() / 2;
    uint64_t bytes = 0;
    unsigned workers;

    for (size_t i = 0; i < import->terms.count; i++)
        bytes += TERM_BYTES + TERM_COPIES * strlen(import->terms.items[i].text);
    PF_TRY(co_pool_workers(options->workers, &workers, &(bool){false}, err));
    while (workers > 1 && (memory / workers < bytes || co_memory_workers(memory - workers * bytes) < workers))
        options->workers = --workers;
    return SLUICE_OK;
}

static sluice_status read_stored_keys(rdf_import *import, sluice_error *err)
{
    imp_job *job = import->job;

    imp_keys_clear(job);
    if (job->options.mode != CO_LOAD_INSERT || !job->base || !st_schema_find(job->base, RDF_NODE_TYPE))
        return SLUICE_OK;
    import->stored_keys = ++job->sets;
    return imp_keys_of_graph(job, RDF_NODE_TYPE, import->stored_keys, err);
}

sluice_status rdf_plan(imp_job *job, sluice_error *err)
{
    PF_TRY(rdf_check_request(job, err));
    rdf_free(job);
    PF_TRY(PF_NEW(job->rdf, 1, err));
    rdf_import *import = job->rdf;
    import->job = job;
    PF_TRY(PF_ARRAY_PUSH(&import->streams, err, (rdf_stream){.import = import, .type = RDF_NODE_TYPE}));
    PF_TRY(rdf_parse(import, err));
    PF_TRY(check_empty_files(import, err));
    PF_TRY(rdf_recall(import, rdf_recall_names, err));
    PF_TRY(rdf_name_terms(import, err));
    PF_TRY(read_stored_keys(import, err));
    PF_TRY(rdf_group(import, err));
    PF_TRY(rdf_recall(import, rdf_choose_scopes, err));
    PF_TRY(rdf_add_stored_facts(import, err));
    imp_keys_clear(job);
    PF_TRY(plan_schema(import, err));
    free(import->shapes); /* each worker of the load would inherit these */
    st_tree_free(job->tree);
    import->shapes = NULL;
    job->tree = NULL;
    PF_TRY(fit_workers(import, err));
    return list_inputs(import, err);
}

void rdf_free(imp_job *job)
{
    rdf_import *import = job->rdf;

    if (!import)
        return;
    for (rdf_temporary file = 0; file < RDF_TEMPORARIES; file++)
        pf_scratch_close(import->temporaries[file]);
    if (import->workers > 1 && import->shared)
        pf_shared_memory_free(&import->memory);
    for (size_t i = 0; i < import->streams.count; i++)
        free(import->streams.items[i].blocks.items);
    free(import->streams.items);
    free(import->terms.items);
    free(import->fields.items);
    free(import->shapes);
    pf_number_map_free(&import->by_hash);
    pf_arena_free(&import->arena);
    free(import);
    job->rdf = NULL;
}

/* ---- the report ---- */

static bool has_lists(const rdf_import *import, const rdf_term *term)
{
    (void)import;
    return term->has_lists;
}

/* Is its new name more or less than the end of its IRI? */
static bool is_renamed(const rdf_import *import, const rdf_term *term)
{
    (void)import;
    return !term->is_known && term->triples > 0 && (!rdf_has_plain_name(term) || rdf_qualifier_of(term)[0]);
}

static void report_terms(const rdf_import *import, selects_fn *selects, bool with_iris, const char *text)
{
    imp_job *job = import->job;
    const char *list = "";
    size_t count = 0;

    for (size_t i = 0; i < import->terms.count; i++) {
        const rdf_term *term = &import->terms.items[i];
        if (!selects(import, term) || ++count > NAMES_SHOWN)
            continue;
        list = imp_format(job, "%s%s%s", list, count > 1 ? ", " : "", term->name);
        if (with_iris)
            list = imp_format(job, "%s is <%.*s>%s", list, (int)rdf_iri_of(term).length, rdf_iri_of(term).text,
                              rdf_qualifier_of(term));
    }
    if (count > NAMES_SHOWN)
        list = imp_format(job, "%s, and %zu more", list, count - NAMES_SHOWN);
    if (count > 0)
        op_on_info(job->call, imp_format(job, "%s: %s", text, list));
}

static void warn_of(const rdf_import *import, op_warning code, rdf_finding finding, const char *text)
{
    uint64_t line;

    if (finding.count == 0)
        return;
    const char *path = rdf_locate(import, finding.first, &line)->given.path;
    op_warn(import->job->call, code, "warning: %s:%" PRIu64 ": %s (%" PRIu64 " in all)", path, line, text,
            finding.count);
}

static void warn_of_losses(const rdf_import *import)
{
    const struct rdf_losses *losses = &import->losses;
    uint64_t line;

    if (!losses->name)
        return;
    const char *path = rdf_locate(import, losses->first, &line)->given.path;
    op_warn(import->job->call, OP_WARN_VALUES_REMOVED,
            "warning: %s:%" PRIu64
            ": the upsert removes a stored value of %s that cannot stand in a list with literals (%" PRIu64 " in all)",
            path, line, losses->name, losses->values);
}

void rdf_report(imp_job *job)
{
    const rdf_import *import = job->rdf;

    op_on_info(job->call, imp_format(job,
                                     RDF_NODE_TYPE ": nodes from RDF, key " RDF_KEY "; labels: %" PRIu64
                                                   ", properties: %" PRIu64 ", relationship types: %" PRIu64,
                                     count_terms(import, RDF_LABEL), count_terms(import, RDF_PROPERTY),
                                     count_terms(import, RDF_RELATIONSHIP)));
    report_terms(import, is_renamed, true, "names");
    report_terms(import, has_lists, false, "lists, in the nodes that have several values");
    warn_of(import, OP_WARN_KEPT_AS_TEXT, import->malformed,
            "a literal stays text, since it is invalid for its datatype or would have to be rounded");
    if (import->graphs.are_several)
        warn_of(import, OP_WARN_PART_SKIPPED, import->named_graphs,
                "the triples lie in several graphs, which are joined into one without their names");
    else
        warn_of(import, OP_WARN_METADATA_SKIPPED, import->named_graphs,
                "the name of the graph that has all the triples is not stored");
    warn_of_losses(import);
    if (import->has_cut_blank_node)
        op_warn(
            job->call, OP_WARN_BLANK_NODES_SPLIT,
            "warning: numbered files share the label of a blank node, and each would get a node of its own; if they "
            "are parts of one dump, join them into one file, as `cat` does");
}

void rdf_hint_at_blank_nodes(imp_job *job, sluice_error *err)
{
    bool has_blank_nodes = false;

    for (uint32_t i = 0; i < job->table_count; i++)
        has_blank_nodes |= job->rdf->files[i].digest != 0;
    if (has_blank_nodes && job->rdf->notes_scopes) /* so their triples have changed */
        pf_hint(err, "%s",
                imp_format(job, "%s; blank nodes count as deleted if they have new labels, as after each run of rdflib",
                           err->hint));
}
