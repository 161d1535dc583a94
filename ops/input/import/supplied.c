/* See supplied.h. */
#include "ops/input/import/supplied.h"
#include "adapters/load/load_supplied.h"
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/repeated.h"
#include "ops/input/import/survey.h"
#include "store/schema/grow.h"
#include "store/schema/labels.h"
#include "store/schema/property_rules.h"

static sluice_status add_text(imp_job *job, imp_names *names, const char *text, sluice_error *err)
{
    for (size_t i = 0; i < names->count; i++)
        if (strcmp(text, names->items[i]) == 0)
            return SLUICE_OK;
    PF_TRY(PF_ARENA_RESERVE(&job->arena, names, 1, err));
    names->items[names->count++] = imp_format(job, "%s", text);
    return SLUICE_OK;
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

static bool names_labels(wk_heading heading)
{
    return imp_has_word(&heading, "LABEL") || imp_equals(heading.name, co_load_labels_name);
}

static bool has_column_of_labels(const imp_table *table, bool is_mapped)
{
    bool has = false;

    for (uint32_t i = 0; (!is_mapped || (table->mapping_count > 0 && table->mappings->as_is)) && i < table->count; i++)
        has |= names_labels(imp_heading_of(table, i));
    for (uint32_t m = 0; is_mapped && m < table->mapping_count; m++) {
        const imp_mapping *mapping = &table->mappings[m];
        for (uint32_t i = 0; i < mapping->count; i++)
            has |= names_labels(wk_heading_split(mapping->headings[i].text, mapping->headings[i].length));
    }
    return has;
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
    if (!is_mapped)
        reading->has_guessed_key = part->given.has_guessed_key;
    if (has_column_of_labels(part, is_mapped))
        PF_TRY(add_text(job, &reading->supplied, co_load_labels_name, err));
    for (uint32_t i = 0; is_mapped && i < part->mapping_count; i++) {
        const imp_mapping *mapping = &part->mappings[i];
        if (!mapping->if_missing && !imp_linked_property(job, part, mapping))
            reading->has_guessed_key |= imp_has_guessed_key(job, mapping->type);
    }
    PF_TRY(add_labels(job, part, is_mapped, reading, err));
    if (is_mapped && job->inference && !job->entries)
        PF_TRY(add_shared(job, &job->inference->sources[part->number], reading, err));
    /* Another order of columns or rows must change no note. */
    PF_ARRAY_SORT(&reading->supplied, compare_names);
    PF_ARRAY_SORT(&reading->shared[0], compare_names);
    PF_ARRAY_SORT(&reading->shared[1], compare_names);
    return SLUICE_OK;
}

/* ---- the loader's notes of a reading's files ---- */

/* The reading's name from its first label on, as the loader has it for a shared type. */
static const char *find_label(const imp_reading *reading)
{
    return reading->name ? reading->name + strspn(reading->name, "[:") : "";
}

/* A file of the same name may have been loaded as another type. */
static bool may_have_filled(const imp_record *record, const imp_reading *reading, const st_type_def *type)
{
    const char *name = imp_without_type_prefix(reading->name ? reading->name : "");
    const char *label = name + strspn(name, "[:");

    if (imp_has_filled(reading, type))
        return true;
    return reading->name &&
           st_type_may_have_label(type, pf_arena_format(record->arena, "%.*s", (int)strcspn(label, ":]"), label));
}

static sluice_status add_noted_names(const imp_record *record, uint64_t origin, const imp_reading *reading,
                                     const st_type_def *type, imp_names *names, sluice_error *err)
{
    load_name_list noted = {0};

    PF_TRY(co_load_find_supplied(origin, find_label(reading), type, &record->columns, record->arena, &noted, &(bool){0},
                                 err));
    if (noted.count == 0 && type->shared) /* the rows were mapped to it, and not given under a label */
        PF_TRY(co_load_find_supplied(origin, "", type, &record->columns, record->arena, &noted, &(bool){0}, err));
    if (noted.count == 0 || !may_have_filled(record, reading, type))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_RESERVE(record->arena, names, noted.count, err));
    for (size_t i = 0; i < noted.count; i++) {
        if (i > 0 && strcmp(noted.items[i - 1], noted.items[i]) == 0) /* by its name, and by its id */
            continue;
        names->items[names->count++] =
            reading->name ? noted.items[i] : pf_arena_format(record->arena, "[%s]%s", type->name, noted.items[i]);
    }
    return SLUICE_OK;
}

/* The loader does not know a pipe by its name. */
static sluice_status list_noted(const imp_record *record, const imp_reading *reading, imp_names *ret_names,
                                sluice_error *err)
{
    const st_schema *schema = record->schema;
    const uint64_t origins[] = {reading->file, CO_LOAD_FROM_STREAM};
    const bool has_one_type = reading->type && !schema->open;
    const st_type_def *first = has_one_type ? reading->type : schema->types;
    const st_type_def *end = has_one_type ? first + 1 : first + schema->type_count;

    *ret_names = (imp_names){0};
    for (size_t i = 0; i < sizeof origins / sizeof *origins && ret_names->count == 0; i++)
        for (const st_type_def *type = first; type < end; type++)
            PF_TRY(add_noted_names(record, origins[i], reading, type, ret_names, err));
    PF_TRY(PF_ARENA_RESERVE(record->arena, ret_names, reading->supplied.count, err));
    for (size_t i = 0; i < reading->supplied.count; i++)
        ret_names->items[ret_names->count++] = reading->supplied.items[i];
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
    PF_TRY(list_noted(imp_recalled_record(job), reading, ret_names, err));
    if (reading->knows_supplied || ret_names->count > 0)
        return SLUICE_OK;
    for (size_t i = 0; i < reading->filled.count; i++)
        PF_TRY(add_declared(job, reading->filled.items[i].type, ret_names, err));
    return reading->type ? add_declared(job, reading->type, ret_names, err) : SLUICE_OK;
}

/* A file of a new name is taken for a version of the widest one with its target, since other files only add some columns. */
static sluice_status find_widest(imp_job *job, const imp_reading **widest, imp_names *names, sluice_error *err)
{
    const imp_record *record = imp_recalled_record(job);

    for (const imp_reading *other = record->readings.items; other < record->readings.items + record->readings.count;
         other++) {
        imp_names own = {0};
        if (other != *widest && imp_have_same_target(other, *widest))
            PF_TRY(list_supplied(job, other, &own, err));
        if (own.count > names->count) {
            *widest = other;
            *names = own;
        }
    }
    return SLUICE_OK;
}

sluice_status imp_recall_supplied(imp_job *job, const imp_reading *reading, co_load_input *input, sluice_error *err)
{
    const imp_reading *dump = reading;
    imp_names names = {0};

    PF_TRY(list_supplied(job, reading, &names, err));
    if (job->options.mode == CO_LOAD_SYNC && reading->file != imp_file_hash(job, input->path))
        PF_TRY(find_widest(job, &dump, &names, err));
    input->supplied.is_known = dump->knows_supplied;
    input->supplied.names = names.items;
    input->supplied.count = names.count;
    if (reading->type)
        input->has_guessed_key = imp_remembers_guessed_key(imp_recalled_record(job), reading->type->name);
    for (size_t i = 0; job->options.mode == CO_LOAD_SYNC && i < reading->kept.count; i++)
        PF_TRY(add_keep(job, reading->kept.items[i], err));
    return SLUICE_OK;
}

/* Is it the type of this name, or one of this label alone? The notes of a shared type do not show their labels. */
static bool is_own_type(const st_type_def *type, const char *name)
{
    const char *bare = imp_without_type_prefix(name), *label = bare + strspn(bare, "[:");
    const wk_name wanted = {label, strcspn(label, "]")};

    if (type->shared)
        return false;
    return imp_equals(wanted, type->name) ||
           (type->labeled && type->labels.count == 1 && imp_equals(wanted, type->labels.names[0]));
}

static sluice_status check_former_name(imp_job *job, const imp_table *table, const st_type_def *type, uint32_t column,
                                       sluice_error *err)
{
    const wk_heading heading = imp_heading_of(table, column);
    const char *former = imp_recall_repeated_property(job, table, column);

    if (!former[0])
        former = imp_format(job, "%s", imp_valid_name(job, heading.name));
    if (imp_has_word(&heading, "ID START_ID END_ID LABEL TYPE IGNORE") || st_type_find_property(type, former) >= 0)
        return SLUICE_OK;
    const char *present = co_load_find_renamed(type, &imp_recalled_record(job)->columns, former);
    if (!present || imp_match_column(table, present) != IMP_NONE || imp_column_resembles(table, column, present) ||
        imp_renamed_link(job, table, type, imp_format(job, "%.*s", (int)heading.name.length, heading.name.text)))
        return SLUICE_OK;
    const char *hint = imp_format(job,
                                  "name the column %s in the file; if it is another property, first add %s with "
                                  "`sluice schema apply`",
                                  present, former);
    return imp_fail(table, 0, SLUICE_INPUT_SYNTAX, hint, err, "the property %s.%s has been renamed to %s", type->name,
                    former, present);
}

sluice_status imp_check_former_names(imp_job *job, const imp_table *table, const char *name, sluice_error *err)
{
    const st_schema *schema = imp_recalled_record(job)->schema;

    if (job->options.mode == CO_LOAD_DELETE || job->options.ignore_unknown || !(imp_evolves(job) || schema->open))
        return SLUICE_OK;
    for (uint32_t t = 0; t < schema->type_count; t++)
        for (uint32_t i = 0; i < table->count && is_own_type(&schema->types[t], name); i++)
            PF_TRY(check_former_name(job, table, &schema->types[t], i, err));
    return SLUICE_OK;
}

static sluice_status add_noted(imp_job *job, const st_type_def *type, co_load_supplied *supplied, sluice_error *err)
{
    const st_notes *notes = &imp_recalled_record(job)->columns;
    const uint64_t origin = job->options.inputs_are_parts ? CO_LOAD_FROM_PARTS : supplied->origin;
    load_name_list names = {0};
    bool is_known = false;

    PF_TRY(co_load_find_supplied(origin, "", type, notes, &job->arena, &names, &is_known, err));
    if (names.count == 0 && origin != 0)
        PF_TRY(co_load_find_presumed(origin, "", type, notes, &job->arena, &names, err));
    if (names.count == 0)
        return SLUICE_OK;
    for (size_t i = 0; i < names.count; i++)
        names.items[i] = imp_format(job, "[%s]%s", type->name, names.items[i]);
    PF_TRY(PF_ARENA_RESERVE(&job->arena, &names, supplied->count, err));
    for (size_t i = 0; i < supplied->count; i++)
        names.items[names.count++] = supplied->names[i];
    supplied->is_known |= is_known;
    supplied->names = names.items;
    supplied->count = names.count;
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

    if (job->options.mode != CO_LOAD_SYNC || record->links.count == 0)
        return SLUICE_OK;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        for (uint32_t i = 0; i < count && is_linked(record, type); i++)
            if (!inputs[i].supplied.is_afresh && may_fill(schema, &inputs[i], type))
                PF_TRY(add_noted(job, type, &inputs[i].supplied, err));
    return SLUICE_OK;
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

bool imp_guesses_node_key(imp_job *job, const st_type_def *nodes)
{
    const bool is_inferred = job->inference && !job->entries && !job->exported && !nodes->edge;
    const imp_type *type = is_inferred ? imp_type_find(job->inference, nodes->name, false) : NULL;

    return type && type->key_count > 0 && type->candidate > 0;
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
