/*
 * Imports with very many relationship types. A type for each label and pair of node types would be their product, so the
 * labelled edges of such a file go to one shared type per pair (store/schema/placement.h). Later imports of those labels do too.
 * With --shared-types, any number counts as very many.
 *
 * The labelled nodes of one id space then share a type as well, which leaves few pairs. A label keeps its own type if sharing
 * would change a value's type or repeat a key, or if the request names node types.
 */
#include "adapters/load/load_scope.h"
#include "ops/input/import/supplied.h"
#include "ops/input/import/survey.h"
#include "ops/write/inputs.h"

#define OWN_TYPES_MAX 1024u /* the manual promises this many, and programs use their names */

static bool is_labelled(const imp_group *group)
{
    return group->edge && !group->source->type && group->label.length > 0;
}

static bool has_own_type(const st_schema *base, const char *label)
{
    for (uint32_t i = 0; base && i < base->type_count; i++)
        if (base->types[i].edge && st_type_has_label(&base->types[i], label))
            return true;
    return false;
}

static bool may_share(const imp_job *job, const imp_source *source)
{
    bool labelled = false;

    for (uint32_t i = 0; i < source->group_count; i++) {
        if (is_labelled(source->groups[i]) && has_own_type(job->base, source->groups[i]->type->name))
            return false;
        labelled |= is_labelled(source->groups[i]);
    }
    return labelled;
}

sluice_status imp_count_types(imp_inference *in, bool *ret_too_many, sluice_error *err)
{
    imp_job *job = in->job;
    uint64_t count = 0;
    bool may = false;

    *ret_too_many = false;
    for (uint32_t i = 0; i < job->table_count && !job->schema_only && job->shared_labels.count == 0 && !may; i++)
        may = may_share(job, &in->sources[i]);
    if (!may)
        return SLUICE_OK;
    const uint32_t set = ++job->sets;
    IMP_EACH (const imp_type, type, in->types)
        count += type->known || !type->edge;
    IMP_EACH (const imp_group, group, in->groups)
        IMP_EACH (const imp_pair, pair, has_own_type(job->base, group->type->name) ? NULL : group->pairs) {
            const imp_type *const parts[] = {group->type, pair->ends[0], pair->ends[1]};
            imp_key *added;
            job->key.length = 0;
            PF_TRY(pf_buffer_append(&job->key, parts, sizeof parts, err));
            PF_TRY(imp_key_add(job, set, &added, err));
            count += added != NULL;
        }
    *ret_too_many = count > OWN_TYPES_MAX || imp_option(job, "shared-types")->given;
    return SLUICE_OK;
}

static const char *label_of(imp_job *job, const imp_group *group)
{
    const wk_name label = imp_first_label(&group->label);
    return imp_format(job, "%.*s", (int)label.length, label.text);
}

static sluice_status share_table(imp_job *job, const imp_source *source, bool too_many, sluice_error *err)
{
    imp_table *table = source->table;
    const char *own = NULL, *shared = NULL;

    for (uint32_t i = 0; i < source->group_count; i++) {
        const imp_group *group = source->groups[i];
        if (is_labelled(group) && has_own_type(job->base, group->type->name))
            own = group->type->name;
        else if (is_labelled(group) && job->base && st_labels_has(&job->base->shared_labels, label_of(job, group)))
            shared = group->type->name;
    }
    if (own && shared && job->options.mode != CO_LOAD_INSERT)
        return imp_fail(table, 0, SLUICE_USAGE, "put them into separate files", err,
                        "the graph has %s in types of its own, but %s in shared types", own, shared);
    for (uint32_t i = 0; !own && (shared || too_many) && i < source->group_count; i++)
        if (is_labelled(source->groups[i])) {
            PF_TRY(imp_need_all_rows(job, err));
            PF_TRY(st_labels_add(&job->shared_labels, label_of(job, source->groups[i]), err));
            PF_TRY(PF_ARENA_RESERVE(&job->arena, &table->shared_labels, 1, err));
            table->shared_labels.items[table->shared_labels.count++] = label_of(job, source->groups[i]);
            table->shared = true;
        }
    return SLUICE_OK;
}

/* ---- nodes ---- */

const char *imp_shared_type(imp_job *job, wk_name space)
{
    return space.length ? imp_format(job, "shared_%s", imp_valid_name(job, space)) : "shared";
}

/* NULL unless the group's labels decide its type. */
static const char *shared_type_of(imp_job *job, const imp_group *group)
{
    const imp_table *table = group->source->table;

    if (group->edge || group->source->type || group->label.length == 0)
        return NULL;
    for (uint32_t i = 0; i < table->count; i++) {
        const wk_heading heading = imp_heading_of(table, i);
        if (imp_has_word(&heading, "ID"))
            return imp_shared_type(job, heading.space);
    }
    return imp_shared_type(job, (wk_name){0});
}

sluice_status imp_place_nodes(imp_job *job, const imp_group *group, const char **name, sluice_error *err)
{
    const char *shared = job->schema_only ? NULL : shared_type_of(job, group);
    const st_type_def *known = NULL;

    if (!shared || (job->base && st_schema_find(job->base, *name)))
        return SLUICE_OK;
    const char *label = label_of(job, group);
    for (uint32_t i = 0; job->base && i < job->base->type_count && !job->base->types[i].edge; i++) {
        const st_type_def *type = &job->base->types[i];
        if (type->shared && st_type_may_have_label(type, label) && (!known || strcmp(type->name, shared) == 0))
            known = type;
    }
    if (known && st_has_generated_key(known) && job->options.mode != CO_LOAD_INSERT)
        return imp_fail(group->source->table, 0, SLUICE_USAGE,
                        imp_format(job, "give each label its own input, as in :%s=FILE", label), err,
                        "the nodes of %s have generated keys in a shared type, which a label column cannot match",
                        label);
    if (known ? st_has_generated_key(known) : !st_labels_has(&job->shared_nodes, label))
        return SLUICE_OK;
    *name = known ? known->name : shared;
    return st_labels_add(&job->shared_nodes, label, err);
}

/* Does the request or a header row name node types, other than by their id space? */
static bool names_types(imp_inference *in)
{
    static const char *const fields[] = {"key", "endpoints", "link", "positions"};
    bool names = false;

    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        names |= imp_has_choices(in->job, fields[i]);
    IMP_EACH (const imp_group, group, in->groups)
        for (int end = 0; group->edge && end < 2; end++) {
            const wk_heading heading = imp_heading_of(group->source->table, group->ends[end]);
            const wk_name stated =
                heading.space.length ? heading.space : (wk_name){heading.name.text, strcspn(heading.name.text, ".:")};
            names |= imp_type_find(in, imp_valid_name(in->job, stated), false) != NULL;
        }
    return names;
}

/* *ret_shared: the type that could take all rows of this one, or NULL. `labels` gains theirs. */
static sluice_status find_shared_type(imp_inference *in, const imp_type *type, st_labels *labels,
                                      const char **ret_shared, sluice_error *err)
{
    const char *shared = type->edge || type->known || !type->first ? NULL : shared_type_of(in->job, type->first);
    bool fits =
        shared && type->key_count == 1 && type->key[0]->is_id && !type->implied && !imp_type_find(in, shared, false);

    IMP_EACH (const imp_group, group, in->groups) {
        if (!fits || group->type != type)
            continue;
        const char *other = shared_type_of(in->job, group);
        fits = other && strcmp(other, shared) == 0 && strcmp(label_of(in->job, group), type->name) == 0;
        PF_TRY(imp_add_labels((wk_name){group->label.text, group->label.length}, labels, &fits, err));
    }
    *ret_shared = fits ? shared : NULL;
    return SLUICE_OK;
}

/* Each name in a shared type has one meaning: the first that is claimed for it. */
static sluice_status claim(imp_job *job, uint32_t set, const char *shared, uint64_t meaning, bool *fits,
                           sluice_error *err)
{
    imp_key *entry;

    PF_TRY(pf_buffer_append_text(&job->key, shared, err));
    PF_TRY(imp_key_get(job, set, &entry, err));
    entry->row_hash = entry->row_hash ? entry->row_hash : meaning;
    *fits &= entry->row_hash == meaning;
    return SLUICE_OK;
}

typedef struct sharer { /* the `work` of a type's groups */
    const char *shared;
    uint32_t set; /* of the keys; the next one is that of the properties */
    bool fits;
} sharer;

static sluice_status claim_properties(imp_job *job, const imp_type *type, sharer *s, sluice_error *err)
{
    job->key.length = 0;
    PF_TRY(claim(job, s->set + 1, s->shared, pf_xxh64_of(type->key[0]->name, strlen(type->key[0]->name)) | 1, &s->fits,
                 err));
    IMP_EACH (const imp_property, property, type->properties) {
        PF_TRY(imp_key_set(job, &(wk_cell){WK_CELL_BARE, property->name, strlen(property->name)}, ST_STRING, err));
        PF_TRY(claim(job, s->set + 1, s->shared, (uint64_t)property->type + 1, &s->fits, err));
    }
    return SLUICE_OK;
}

static sluice_status claim_key(imp_inference *in, imp_group *group, sluice_error *err)
{
    const uint32_t column = imp_column_of(group, group->type->key[0]);
    sharer *s = group->work;

    PF_TRY(imp_require_caller(in->job, err)); /* a label that has lost one key claims no further ones */
    if (!s->fits || !imp_has_value(group->source->table, column))
        return SLUICE_OK;
    PF_TRY(imp_key_set(in->job, &group->source->table->cells[column], group->type->key[0]->type, err));
    return claim(in->job, s->set, s->shared, (uintptr_t)s, &s->fits, err);
}

static sluice_status share_nodes(imp_inference *in, st_labels *labels, sluice_error *err)
{
    imp_job *job = in->job;
    const uint32_t set = job->sets + 1;

    job->sets += 2;
    IMP_EACH (const imp_type, type, in->types) {
        const char *shared;
        sharer *s = NULL;
        PF_TRY(find_shared_type(in, type, labels, &shared, err));
        if (shared) {
            IMP_NEW(job, s, 1);
            *s = (sharer){shared, set, true};
            PF_TRY(claim_properties(job, type, s, err));
        }
        IMP_EACH (imp_group, group, type->first)
            group->work = group->type == type ? s : group->work;
    }
    PF_TRY(imp_scan_groups(in, IMP_ALL_ROWS, &(imp_group_pass){.each = claim_key}, err));
    IMP_EACH (const imp_group, group, in->groups)
        if (group->work && ((const sharer *)group->work)->fits)
            PF_TRY(st_labels_add(&job->shared_nodes, group->type->name, err));
    return SLUICE_OK;
}

sluice_status imp_find_sharing(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;
    st_labels labels = {0};
    bool too_many;

    if (job->schema_only || job->shared_labels.count > 0)
        return SLUICE_OK;
    PF_TRY(imp_count_types(in, &too_many, err));
    for (uint32_t i = 0; i < job->table_count; i++)
        PF_TRY(share_table(job, &in->sources[i], too_many, err));
    in->again = job->shared_labels.count > 0;
    PF_ASSERT(in->again || !too_many);
    if (!too_many || names_types(in))
        return SLUICE_OK;
    IMP_EACH (imp_group, group, in->groups)
        group->work = NULL;
    const sluice_status status = share_nodes(in, &labels, err);
    st_labels_free(&labels);
    return status;
}

/* ---- loading ---- */

/* Has some file a label column that decides which rows of this shared type it replaces? */
static bool replaces_labels_of(const imp_job *job, const st_type_def *type)
{
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
            if (m->type == type && m->has_labels && (job->entries || !table->given.type[0]))
                return true;
    return false;
}

/* The labels that the files have in shared types, and for a sync those that they had before. */
static sluice_status list_shared(imp_job *job, bool edges, imp_names *ret_labels, sluice_error *err)
{
    const st_labels *given = edges ? &job->shared_labels : &job->shared_nodes;

    *ret_labels = (imp_names){0};
    PF_TRY(PF_ARENA_RESERVE(&job->arena, ret_labels, given->count, err));
    for (uint32_t i = 0; i < given->count; i++)
        ret_labels->items[ret_labels->count++] = given->names[i];
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const imp_reading *earlier = imp_find_synced_version(job, table);
        for (size_t i = 0; earlier && i < earlier->shared[edges].count; i++) {
            PF_TRY(PF_ARENA_RESERVE(&job->arena, ret_labels, 1, err));
            if (!st_labels_has(given, earlier->shared[edges].items[i]))
                ret_labels->items[ret_labels->count++] = earlier->shared[edges].items[i];
        }
    }
    return SLUICE_OK;
}

/* It lists none if all types are replaced as a whole. */
static sluice_status list_scopes(imp_job *job, co_load_options *options, sluice_error *err)
{
    co_load_scope *scopes;
    uint32_t count = 0;
    bool is_limited[2] = {false, false};

    IMP_NEW(job, scopes, options->input_count + 2);
    for (uint32_t i = 0; i < options->input_count; i++) {
        const st_type_def *type = st_schema_find(job->schema, options->inputs[i].type);
        if (!type) /* --evolve has added none for this name, which the loader reports */
            continue;
        const bool has_vanished = options->inputs[i].may_be_empty && !options->inputs[i].is_derived;
        if (type->shared && (has_vanished || replaces_labels_of(job, type)))
            is_limited[type->edge] = true;
        else
            scopes[count++] = (co_load_scope){type->name, .labels.edges = type->edge};
    }
    for (int edges = 0; edges < 2; edges++) {
        imp_names labels;
        PF_TRY(list_shared(job, edges, &labels, err));
        if (is_limited[edges] && labels.count > 0)
            scopes[count++] = (co_load_scope){.labels = {edges, true, (uint32_t)labels.count, .labels = labels.items}};
    }
    options->scopes = is_limited[0] || is_limited[1] ? scopes : NULL;
    options->scope_count = options->scopes ? count : 0;
    return SLUICE_OK;
}

sluice_status imp_load_split(imp_job *job, co_load_result *result, sluice_error *err)
{
    st_snapshot *snapshot = NULL;

    imp_pass_reads_to_load(job);
    co_load_options options = job->options;
    if (job->base && (options.mode == CO_LOAD_OVERWRITE || options.mode == CO_LOAD_SYNC))
        PF_TRY(list_scopes(job, &options, err));
    if (options.scopes && options.mode == CO_LOAD_OVERWRITE) {
        PF_TRY(imp_snapshot(job, &snapshot, err));
        const sluice_status status = co_load_limit_overwrite(&options, snapshot, err);
        imp_close_unread(snapshot);
        PF_TRY(status);
    }
    return op_load_run(job->call, &options, result, err);
}
