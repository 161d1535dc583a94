/* See supplied.h. */
#include "ops/input/import/supplied.h"
#include "adapters/load/load_supplied.h"
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/survey.h"
#include "store/schema/grow.h"
#include "store/schema/labels.h"
#include "store/schema/property_rules.h"

#define SUPPLIED_BYTES_MAX 65536u /* of all names in one note; the properties of a wider file count as unknown */

static sluice_status add_name(imp_job *job, imp_names *names, wk_name name, sluice_error *err)
{
    for (size_t i = 0; i < names->count; i++)
        if (imp_equals(name, names->items[i]))
            return SLUICE_OK;
    PF_TRY(PF_ARENA_RESERVE(&job->arena, names, 1, err));
    names->items[names->count++] = imp_format(job, "%.*s", (int)name.length, name.text);
    return SLUICE_OK;
}

static sluice_status add_text(imp_job *job, imp_names *names, const char *text, sluice_error *err)
{
    return add_name(job, names, (wk_name){text, strlen(text)}, err);
}

static bool is_endpoints_only(const st_type_def *type)
{
    return type->edge && type->identity == ST_EDGE_KEYED && type->key_count == (type->shared ? 1u : 0u);
}

static bool states_edge_key(imp_job *job, const st_type_def *edges)
{
    if (job->entries || job->exported)
        return true;
    if (edges->labeled && edges->labels.count > 0 && imp_choice(job, "edge-key", edges->labels.names[0]))
        return true;
    return imp_choice(job, "edge-key", edges->name) != NULL;
}

/* ---- remembering ---- */

static sluice_status add_property(imp_job *job, const char *prefix, wk_heading heading, imp_reading *reading,
                                  sluice_error *err)
{
    wk_name name = heading.name;

    if (imp_has_word(&heading, "LABEL"))
        name = (wk_name){co_load_labels_name, strlen(co_load_labels_name)};
    if (name.length == 0 || imp_has_word(&heading, "IGNORE START_ID END_ID TYPE"))
        return SLUICE_OK;
    return add_text(job, &reading->supplied, imp_format(job, "%s%.*s", prefix, (int)name.length, name.text), err);
}

static sluice_status add_columns(imp_job *job, const imp_table *table, imp_reading *reading, sluice_error *err)
{
    for (uint32_t i = 0; i < table->count; i++)
        PF_TRY(add_property(job, "", imp_heading_of(table, i), reading, err));
    return SLUICE_OK;
}

/* A file with labels may give a property to only some of its types. */
static sluice_status add_mapped(imp_job *job, const imp_mapping *mapping, imp_reading *reading, sluice_error *err)
{
    const char *prefix = reading->name ? "" : imp_format(job, "[%s]", mapping->type->name);

    for (uint32_t i = 0; i < mapping->count; i++) {
        const wk_heading heading = wk_heading_split(mapping->headings[i].text, mapping->headings[i].length);
        if (!mapping->type->edge || !wk_is_one_of(heading.name.text, heading.name.length, "from to"))
            PF_TRY(add_property(job, prefix, heading, reading, err));
    }
    return SLUICE_OK;
}

/* The labels of a file are known only if inference has seen each text of its column. Otherwise none is listed. */
static sluice_status add_labels(imp_job *job, const imp_table *table, bool is_mapped, imp_reading *reading,
                                sluice_error *err)
{
    const imp_source *source =
        is_mapped && job->inference && !job->entries ? &job->inference->sources[table->number] : NULL;
    bool is_known = source != NULL;
    st_labels labels = {0};
    sluice_status status = SLUICE_OK;
    size_t kept = 0;

    for (uint32_t i = 0; is_known && i < source->group_count; i++) {
        const imp_group *group = source->groups[i];
        is_known = !group->has_many_labels && !(table->sampled && group->type->has_row_labels);
        IMP_EACH (const imp_text, text, group->edge ? NULL : group->label_texts)
            PF_GOTO(status, done, imp_add_labels((wk_name){text->text, strlen(text->text)}, &labels, &is_known, err));
    }
    for (uint32_t i = 0; is_known && i < labels.count; i++)
        PF_GOTO(status, done, add_text(job, &reading->supplied, imp_format(job, ":%s", labels.names[i]), err));
    for (size_t i = 0; i < reading->supplied.count; i++)
        if (is_known || reading->supplied.items[i][0] != ':')
            reading->supplied.items[kept++] = reading->supplied.items[i];
    reading->supplied.count = kept;
done:
    st_labels_free(&labels);
    return status;
}

/* The labels under which inference has put rows of the file into shared types. */
static sluice_status add_shared(imp_job *job, const imp_source *source, imp_reading *reading, sluice_error *err)
{
    for (size_t i = 0; i < source->table->shared_labels.count; i++)
        PF_TRY(add_text(job, &reading->shared[1], source->table->shared_labels.items[i], err));
    for (uint32_t i = 0; i < source->group_count && !source->type; i++) {
        const imp_group *group = source->groups[i];
        const wk_name first = imp_first_label(&group->label);
        const char *label = imp_format(job, "%.*s", (int)first.length, first.text);
        if (!group->edge && st_labels_has(&job->shared_nodes, label))
            PF_TRY(add_text(job, &reading->shared[0], label, err));
    }
    return SLUICE_OK;
}

/* A later record of JSON may have a member that the first ones lack. If its type is new, that makes the import read all rows. */
static bool has_seen_all_names(const imp_job *job, const imp_table *table, bool is_mapped)
{
    for (uint32_t i = 0; table->json && is_mapped && i < table->mapping_count; i++) {
        const imp_mapping *mapping = &table->mappings[i];
        if (mapping->as_is || (table->sampled && job->base && st_schema_find(job->base, mapping->type->name)))
            return false;
    }
    return true;
}

/* Does an argument of --keep begin with the name of another input? */
static bool is_for_other_input(const imp_job *job, const char *argument, const imp_reading *reading)
{
    const size_t length = strcspn(argument, ".");
    const char *own = imp_reading_name(reading);

    if (!argument[length] || !own || imp_equals((wk_name){argument, length}, own))
        return false;
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        if (imp_equals((wk_name){argument, length}, table->given.type[0] ? table->given.type : table->stem))
            return true;
    return false;
}

static sluice_status observe_kept(imp_job *job, const imp_reading *earlier, imp_reading *reading, sluice_error *err)
{
    const op_value *stated = op_arg(job->call, "keep");

    for (size_t i = 0; earlier && i < earlier->kept.count; i++)
        PF_TRY(add_text(job, &reading->kept, earlier->kept.items[i], err));
    for (uint64_t i = 0; i < stated->number; i++)
        if (!is_for_other_input(job, stated->items[i], reading))
            PF_TRY(add_text(job, &reading->kept, stated->items[i], err));
    return SLUICE_OK;
}

sluice_status imp_inherit_supplied(imp_job *job, const imp_table *first, const imp_reading *earlier,
                                   imp_reading *reading, sluice_error *err)
{
    const bool is_same_file = earlier && earlier->file == reading->file;
    const bool replaces_all = imp_replaces_types(job) && !job->options.where;

    PF_TRY(observe_kept(job, earlier, reading, err));
    for (size_t i = 0; is_same_file && !replaces_all && i < earlier->filled.count; i++)
        PF_TRY(imp_stored_types_add(&job->arena, &reading->filled, earlier->filled.items[i], err));
    for (int edges = 0; is_same_file && !replaces_all && edges < 2; edges++)
        for (size_t i = 0; i < earlier->shared[edges].count; i++)
            PF_TRY(add_text(job, &reading->shared[edges], earlier->shared[edges].items[i], err));
    if (!is_same_file || (replaces_all && !first->json))
        return SLUICE_OK;
    reading->knows_supplied = earlier->knows_supplied;
    for (size_t i = 0; i < earlier->supplied.count; i++)
        PF_TRY(add_text(job, &reading->supplied, earlier->supplied.items[i], err));
    return SLUICE_OK;
}

static int compare_names(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

sluice_status imp_observe_supplied(imp_job *job, const imp_table *part, bool is_mapped, imp_reading *reading,
                                   sluice_error *err)
{
    size_t bytes = 0;

    if (!is_mapped)
        reading->has_guessed_key = part->given.has_guessed_key;
    if (!is_mapped || (part->mapping_count > 0 && part->mappings->as_is))
        PF_TRY(add_columns(job, part, reading, err));
    for (uint32_t i = 0; is_mapped && i < part->mapping_count; i++) {
        const imp_mapping *mapping = &part->mappings[i];
        if (mapping->if_missing || imp_linked_property(job, part, mapping))
            continue;
        PF_TRY(add_mapped(job, mapping, reading, err));
        reading->has_guessed_key |= imp_has_guessed_key(job, mapping->type);
    }
    PF_TRY(add_labels(job, part, is_mapped, reading, err));
    if (is_mapped && job->inference && !job->entries)
        PF_TRY(add_shared(job, &job->inference->sources[part->number], reading, err));
    /* Another order of columns or rows must change no note. */
    PF_ARRAY_SORT(&reading->supplied, compare_names);
    PF_ARRAY_SORT(&reading->shared[0], compare_names);
    PF_ARRAY_SORT(&reading->shared[1], compare_names);
    reading->knows_supplied |= has_seen_all_names(job, part, is_mapped);
    for (size_t i = 0; i < reading->supplied.count; i++)
        bytes += strlen(reading->supplied.items[i]) + sizeof "\"\",";
    if (bytes > SUPPLIED_BYTES_MAX) {
        reading->supplied.count = 0;
        reading->knows_supplied = false;
    }
    return SLUICE_OK;
}

/* ---- recalling ---- */

static sluice_status add_keep(imp_job *job, const char *argument, sluice_error *err)
{
    co_load_options *options = &job->options;
    const char **items;

    for (uint32_t i = 0; i < options->keep_count; i++)
        if (strcmp(options->keep[i], argument) == 0)
            return SLUICE_OK;
    IMP_NEW(job, items, options->keep_count + 1);
    for (uint32_t i = 0; i < options->keep_count; i++)
        items[i] = options->keep[i];
    items[options->keep_count++] = argument;
    options->keep = items;
    options->recalled_keep_count++;
    return SLUICE_OK;
}

/* A file of a new name is taken for a version of the widest one with its target, since other files only add some columns. */
static const imp_reading *find_widest(const imp_job *job, const imp_reading *latest)
{
    const imp_record *record = imp_recalled_record(job);
    const imp_reading *widest = latest;

    for (const imp_reading *other = record->readings.items; other < record->readings.items + record->readings.count;
         other++)
        if (imp_have_same_target(other, latest) && other->supplied.count > widest->supplied.count)
            widest = other;
    return widest;
}

/* Release 0.6.0 kept these without --keep, so they show nothing about the files: embeddings, and properties with a merge rule. */
static bool was_always_kept(imp_job *job, const st_schema *schema, const st_type_def *type, const char *name)
{
    const char *suffix = strrchr(name, '_');
    const st_property_rule *rule;

    if (suffix && strcmp(suffix, "_source") == 0 &&
        st_type_find_property(type, imp_format(job, "%.*s", (int)(suffix - name), name)) >= 0)
        return true;
    return st_type_find_property(type, imp_format(job, "%s_source", name)) >= 0 ||
           st_property_rules_find(&schema->merge_rules, name, &rule) > 0;
}

/* Adds the properties of a type that its files may have given. Those that a statement has added have ids of another kind. */
static sluice_status add_declared(imp_job *job, const st_type_def *type, imp_names *names, sluice_error *err)
{
    for (const st_property *own = type->properties; own < type->properties + type->property_count; own++) {
        if (st_property_is_inferred(own) || st_property_is_hidden(own) ||
            was_always_kept(job, imp_recalled_record(job)->schema, type, own->name))
            continue;
        PF_TRY(PF_ARENA_RESERVE(&job->arena, names, 1, err));
        names->items[names->count++] = imp_format(job, "[%s]%s", type->name, own->name);
    }
    return SLUICE_OK;
}

/* Earlier releases listed no properties, so the types that the file has filled stand for that list. */
static sluice_status list_supplied(imp_job *job, const imp_reading *reading, imp_names *ret_names, sluice_error *err)
{
    *ret_names = reading->supplied;
    if (reading->knows_supplied || reading->supplied.count > 0)
        return SLUICE_OK;
    *ret_names = (imp_names){0};
    for (size_t i = 0; i < reading->filled.count; i++)
        PF_TRY(add_declared(job, reading->filled.items[i].type, ret_names, err));
    return reading->type ? add_declared(job, reading->type, ret_names, err) : SLUICE_OK;
}

sluice_status imp_recall_supplied(imp_job *job, const imp_reading *reading, co_load_input *input, sluice_error *err)
{
    const imp_reading *dump = reading->file == imp_file_hash(job, input->path) ? reading : find_widest(job, reading);
    imp_names names;

    PF_TRY(list_supplied(job, dump, &names, err));
    input->supplied = (co_load_supplied){dump->knows_supplied, names.items, names.count, input->supplied.origin};
    if (reading->type)
        input->has_guessed_key = imp_remembers_guessed_key(imp_recalled_record(job), reading->type->name);
    for (size_t i = 0; job->options.mode == CO_LOAD_SYNC && i < reading->kept.count; i++)
        PF_TRY(add_keep(job, reading->kept.items[i], err));
    return SLUICE_OK;
}

static sluice_status add_noted(imp_job *job, const st_notes *notes, const st_type_def *type, co_load_supplied *supplied,
                               sluice_error *err)
{
    const uint64_t origin = job->options.inputs_are_parts ? CO_LOAD_FROM_PARTS : supplied->origin;
    load_name_list names = {0};
    bool is_known = false;

    PF_TRY(co_load_find_supplied(origin, "", type, notes, &job->arena, &names, &is_known, err));
    if (names.count == 0)
        return SLUICE_OK;
    for (size_t i = 0; i < names.count; i++)
        names.items[i] = imp_format(job, "[%s]%s", type->name, names.items[i]);
    PF_TRY(PF_ARENA_RESERVE(&job->arena, &names, supplied->count, err));
    for (size_t i = 0; i < supplied->count; i++)
        names.items[names.count++] = supplied->names[i];
    *supplied = (co_load_supplied){supplied->is_known || is_known, names.items, names.count, supplied->origin};
    return SLUICE_OK;
}

static bool is_linked(const imp_record *record, const st_type_def *type)
{
    for (const imp_stored_link *link = record->links.items; link < record->links.items + record->links.count; link++)
        if (link->node == type || &record->schema->types[link->edges->to] == type)
            return true;
    return false;
}

/* A file of the same name may have been loaded as another type. */
static bool may_fill(const st_schema *schema, const co_load_input *input, const st_type_def *type)
{
    const char *name = imp_without_type_prefix(input->type);
    const st_type_def *named = st_schema_find(schema, name + (name[0] == ':'));

    return !named || named == type;
}

sluice_status imp_recall_noted(imp_job *job, co_load_input *inputs, uint32_t count, sluice_error *err)
{
    const imp_record *record = imp_recalled_record(job);
    const st_schema *schema = record->schema;
    st_snapshot *snapshot = NULL;
    st_notes notes = {0};
    sluice_status status;

    if (job->options.mode != CO_LOAD_SYNC || record->links.count == 0)
        return SLUICE_OK;
    PF_TRY(imp_snapshot(job, &snapshot, err));
    PF_GOTO(status, done, st_notes_read(st_snapshot_view(snapshot), NULL, &notes, err));
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        for (uint32_t i = 0; i < count && is_linked(record, type); i++)
            if (may_fill(schema, &inputs[i], type))
                PF_GOTO(status, done, add_noted(job, &notes, type, &inputs[i].supplied, err));
done:
    st_notes_free(&notes);
    st_snapshot_close(snapshot);
    return status;
}

/* The name of a file may be a coincidence, so one of its types must be the same too. */
const imp_reading *imp_find_synced_version(imp_job *job, const imp_table *table)
{
    const imp_reading *reading = imp_recalled_reading(job, table);

    if (job->options.mode != CO_LOAD_SYNC || !job->inference || job->as_loaded || !reading ||
        reading->file != imp_file_hash(job, table->given.path))
        return NULL;
    for (uint32_t i = 0; i < table->mapping_count; i++)
        if (!table->mappings[i].if_missing && imp_stored_types_have(&reading->filled, table->mappings[i].type->name))
            return reading;
    return NULL;
}

bool imp_has_guessed_key(imp_job *job, const st_type_def *edges)
{
    const imp_record *record = imp_recalled_record(job);

    if (!is_endpoints_only(edges) || states_edge_key(job, edges))
        return false;
    if (!job->base || !st_schema_find(job->base, edges->name))
        return true;
    return record && imp_remembers_guessed_key(record, edges->name);
}

bool imp_remembers_guessed_key(const imp_record *record, const char *edges)
{
    const st_type_def *type = st_schema_find(record->schema, edges);
    const imp_reading *latest = NULL;

    for (size_t i = 0; type && is_endpoints_only(type) && i < record->readings.count; i++) {
        const imp_reading *reading = &record->readings.items[i];
        const bool has_type = reading->type == type || imp_stored_types_have(&reading->filled, edges);
        if (has_type && (!latest || reading->order > latest->order))
            latest = reading;
    }
    return latest && latest->has_guessed_key;
}
