/*
 * The names of sources (source.h). An alias is spelled as store/schema/grow.c names types. If it can be read in several
 * ways, the longest relationship type and the longest labels win.
 */
#include "store/arrow/list.h"
#include "store/format/utf8.h"
#include "store/labels/source_impl.h"
#include "store/schema/nearest.h"
#include "store/schema/rules.h"
#include <stdio.h>
#include <strings.h>

#define ALIAS_LENGTH 240u
#define ALIAS_LABELS (ST_ALIAS_BYTES / 2)
#define ALIAS_STEPS  4096u /* bounds the backtracking among labels such as a, a_a and a_a_a */

void st_source_close(st_source *source)
{
    if (!source)
        return;
    st_source_state *state = source->state;
    for (size_t i = 0; i < state->filters.count; i++)
        st_filter_free(state->filters.items[i]);
    free(state->filters.items);
    free(state->row_columns);
    st_filter_free(state->ends);
    st_type_columns_free(state->layout, state->layout_count);
    st_source_close(source->ends[0]);
    st_source_close(source->ends[1]);
    pf_arena_free(&source->arena);
    free(source);
}

static sluice_status new_source(const st_schema *schema, st_source **ret_source, sluice_error *err)
{
    struct {
        st_source source;
        st_source_state state;
    } *both = calloc(1, sizeof *both);
    if (!both)
        return pf_fail_memory(err);
    both->source = (st_source){.schema = schema, .parts = &both->state.only, .state = &both->state};
    *ret_source = &both->source;
    return SLUICE_OK;
}

static void add_part(st_source *source, const st_type_def *type, bool whole)
{
    source->parts[source->part_count++] = (st_part){type, whole};
    source->row_ids |= !type->edge && type->key_count == 0;
}

static void become_type(st_source *source, const st_type_def *type)
{
    source->type = type;
    source->name = type->name;
    source->scope = (st_scope){.edges = type->edge, .type = type->name};
    add_part(source, type, true);
}

/* ---- labels ---- */

static int compare_labels(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static sluice_status set_scope(st_source *source, const char *name, const st_scope *scope, sluice_error *err)
{
    const char **labels = NULL;
    PF_TRY(PF_ARENA_NEW(&source->arena, labels, scope->count, err));
    for (uint32_t i = 0; i < scope->count; i++)
        labels[i] = pf_arena_copy(&source->arena, scope->labels[i], strlen(scope->labels[i]));
    source->name = pf_arena_copy(&source->arena, name, strlen(name));
    if (source->arena.failed)
        return pf_fail_memory(err);
    pf_items_sort(labels, scope->count, sizeof *labels, compare_labels);
    source->scope = (st_scope){scope->edges, scope->any, .labels = labels};
    for (uint32_t i = 0; i < scope->count; i++)
        if (i == 0 || strcmp(labels[i - 1], labels[i]) != 0)
            labels[source->scope.count++] = labels[i];
    return SLUICE_OK;
}

static sluice_status become_scope(st_source *source, const char *name, const st_scope *scope, sluice_error *err)
{
    const st_schema *schema = source->schema;
    bool shared = !scope->edges || scope->count == 0;
    PF_TRY(set_scope(source, name, scope, err));
    PF_TRY(PF_ARENA_NEW(&source->arena, source->parts, schema->type_count, err));
    for (uint32_t i = 0; i < scope->count; i++)
        shared |= st_labels_has(&schema->shared_labels, scope->labels[i]);
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_extent extent = st_scope_extent(scope, &schema->types[i]);
        if (extent != ST_NO_ROWS && (shared || !schema->types[i].shared))
            add_part(source, &schema->types[i], extent == ST_ALL_ROWS);
    }
    return SLUICE_OK;
}

void st_each_label(const st_schema *schema, st_label_fn *each, void *context)
{
    for (uint32_t t = 0; t < schema->type_count; t++) {
        const st_type_def *type = &schema->types[t];
        for (uint32_t i = 0; i < st_type_label_count(type); i++)
            each(context, st_type_label(type, i), type->edge);
        for (uint32_t i = 0; i < type->other_labels.count; i++)
            each(context, type->other_labels.names[i], type->edge);
    }
    for (uint32_t i = 0; i < schema->shared_labels.count; i++)
        each(context, schema->shared_labels.names[i], true);
    for (uint32_t r = 0; r < schema->rule_count && schema->rules[r].listed; r++)
        for (uint32_t i = 0; i < schema->rules[r].scope.count; i++)
            each(context, schema->rules[r].scope.labels[i], schema->rules[r].scope.edges);
}

typedef struct label_use {
    const char *label;
    bool nodes, edges;
} label_use;

static void note_use(void *context, const char *label, bool edge)
{
    label_use *use = context;
    if (strcmp(label, use->label) == 0)
        *(edge ? &use->edges : &use->nodes) = true;
}

static label_use use_of(const st_schema *schema, const char *label, st_wanted wanted)
{
    label_use use = {.label = label};
    st_each_label(schema, note_use, &use);
    return (label_use){label, use.nodes && wanted != ST_WANT_EDGES, use.edges && wanted != ST_WANT_NODES};
}

bool st_spell_label(const st_schema *schema, const char *name, st_wanted wanted, char ret_name[ST_LABEL_NAME_BYTES])
{
    const label_use use = use_of(schema, name, wanted);
    const st_type_def *type = st_schema_find(schema, name);
    if (!use.nodes && !use.edges)
        return false;
    const bool edges = use.edges && (!use.nodes || (type && type->edge));
    const int length = snprintf(ret_name, ST_LABEL_NAME_BYTES, edges ? "[:%s]" : ":%s", name);
    PF_ALWAYS(length < ST_LABEL_NAME_BYTES);
    return true;
}

static bool is_type_spelling(const st_schema *schema, const char *name)
{
    return strncmp(name, ST_TYPE_PREFIX, strlen(ST_TYPE_PREFIX)) == 0 &&
           st_schema_find(schema, name + strlen(ST_TYPE_PREFIX));
}

const char *st_resolve_name(const st_schema *schema, const char *name, st_wanted wanted,
                            char label[ST_LABEL_NAME_BYTES])
{
    if (is_type_spelling(schema, name))
        return name + strlen(ST_TYPE_PREFIX);
    return schema->open && st_spell_label(schema, name, wanted, label) ? label : name;
}

sluice_status st_source_hint_at_label(const st_source *source, sluice_status status, sluice_error *err)
{
    char label[ST_LABEL_NAME_BYTES];
    bool is_spread = false;
    if ((status != SLUICE_USAGE && status != SLUICE_NOT_FOUND) || !err || !source || !source->type)
        return status;
    const st_schema *schema = source->schema;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        is_spread |=
            type != source->type && type->edge == source->type->edge && st_type_may_have_label(type, source->name);
    if (is_spread && st_spell_label(schema, source->name, ST_WANT_ANY, label))
        pf_hint(err, "%s%s%s is a type here; write %s for all rows with that label", err->hint,
                err->hint[0] ? "; " : "", source->name, label);
    return status;
}

const char *st_take_label(char **rest, bool whole)
{
    char *label = *rest, *in = label + 1, *out = label;
    if (label[0] != '`')
        return strsep(rest, whole ? "" : ":");
    for (; *in && (*in != '`' || in[1] == '`'); in += *in == '`' ? 2 : 1)
        *out++ = *in;
    *out = '\0';
    *rest = *in && in[1] == ':' ? in + 2 : NULL;
    return *rest || (*in && !in[1]) ? label : "";
}

/* This and the other try_ functions leave the source without a name if they do not apply. */
static sluice_status try_labels(st_source *source, const char *name, st_wanted wanted, sluice_error *err)
{
    const size_t length = strlen(name);
    const bool bracketed = wanted != ST_WANT_NODES && strncmp(name, "[:", 2) == 0 && name[length - 1] == ']';
    const size_t skipped = bracketed ? 2 : name[0] == ':';
    char *rest = pf_arena_copy(&source->arena, name + skipped, length - skipped - bracketed);
    const char *labels[ALIAS_LABELS] = {rest};
    uint32_t count = 0;
    if (!rest)
        return pf_fail_memory(err);
    wanted = bracketed ? ST_WANT_EDGES : wanted;
    label_use use = use_of(source->schema, rest, wanted); /* it may contain a colon */
    if (use.nodes || use.edges)
        return become_scope(source, name, &(st_scope){!use.nodes, .count = 1, .labels = labels}, err);
    while (skipped && rest && count < ALIAS_LABELS) {
        labels[count] = st_take_label(&rest, bracketed);
        use = use_of(source->schema, labels[count++], wanted);
        if (!use.nodes && (!use.edges || count > 1 || rest))
            return SLUICE_OK;
    }
    return rest ? SLUICE_OK
                : become_scope(source, name, &(st_scope){!use.nodes, .count = count, .labels = labels}, err);
}

/* ---- aliases ---- */

static char spelled(char c)
{
    return c == '/' || c == '\\' || c == '=' || c == ':' ? '_' : c;
}

void st_alias_append(char alias[ST_ALIAS_BYTES], st_datum word)
{
    const char *text = word.bytes;
    size_t length = strlen(alias);
    if (length < ALIAS_LENGTH && word.length > 0 && (length > 0 || spelled(text[0]) == '_')) {
        alias[length] = length > 0 ? '_' : 'T';
        length++;
    }
    for (size_t i = 0; i < word.length && length < ALIAS_LENGTH; i++)
        alias[length++] = spelled(text[i]);
    while (!st_utf8_is_valid(alias, length))
        length--;
    alias[length] = '\0';
}

/* The end of the label at the start of the text, if an underscore or nothing follows it; otherwise NULL. */
static const char *skip_label(const char *text, const char *label, bool folds)
{
    while (*label && (*text == spelled(*label) || (folds && strncasecmp(text, label, 1) == 0)))
        text++, label++;
    return !*label && (!*text || *text == '_') ? text : NULL;
}

typedef struct label_search {
    const st_labels *known;
    const char *found[ALIAS_LABELS];
    uint32_t count, steps;
    bool folds;
} label_search;

/* Reads the text as known labels in ascending order, from number `first` on. */
static bool split_labels(label_search *search, const char *text, uint32_t first)
{
    for (uint32_t i = search->known->count; i > first && search->steps < ALIAS_STEPS; i--) {
        const char *label = search->known->names[i - 1];
        const bool prefixed = first == 0 && spelled(label[0]) == '_' && text[0] == 'T';
        const char *end = skip_label(text + prefixed, label, search->folds);
        if (!end)
            continue;
        PF_ASSERT(search->count < ALIAS_LABELS);
        search->steps++;
        search->found[search->count++] = label;
        if (!*end || split_labels(search, end + 1, i))
            return true;
        search->count--;
    }
    return false;
}

static sluice_status become_alias(st_source *source, const char *name, const st_type_def *type,
                                  const char *const *labels, uint32_t count, sluice_error *err)
{
    source->alias = true;
    add_part(source, type, !st_type_stores_labels(type));
    return set_scope(source, name, &(st_scope){type->edge, .count = count, .labels = labels}, err);
}

static sluice_status try_node_alias(st_source *source, const char *name, sluice_error *err)
{
    for (uint32_t i = 0; i < source->schema->type_count && !source->schema->types[i].edge; i++) {
        const st_type_def *type = &source->schema->types[i];
        if (!type->shared || type->key_count != 1)
            continue;
        label_search search = {.known = &type->other_labels, .folds = source->state->folds};
        if (split_labels(&search, name, 0) || strcmp(name, ST_UNLABELED) == 0)
            return become_alias(source, name, type, search.found, search.count, err);
    }
    return SLUICE_OK;
}

static sluice_status try_end(const st_source *edges, const char *text, size_t length, st_source **end,
                             sluice_error *err)
{
    const st_schema *schema = edges->schema;
    char name[ST_ALIAS_BYTES] = "";
    const st_type_def *type = st_schema_find(schema, memcpy(name, text, length));
    st_source_close(*end);
    *end = NULL;
    PF_TRY(new_source(schema, end, err));
    (*end)->snapshot = edges->snapshot;
    (*end)->state->folds = edges->state->folds;
    for (uint32_t i = 0; i < schema->type_count && !type && edges->state->folds; i++)
        type = strcasecmp(schema->types[i].name, name) == 0 ? &schema->types[i] : NULL;
    if (!type || type->edge || type->shared)
        return try_node_alias(*end, name, err);
    become_type(*end, type);
    return SLUICE_OK;
}

static const st_type_def *shared_between(const st_schema *schema, st_source *const ends[2])
{
    for (uint32_t i = 0; i < schema->type_count && ends[0]->name && ends[1]->name; i++) {
        const st_type_def *type = &schema->types[i];
        if (type->edge && type->shared && &schema->types[type->from] == ends[0]->parts->type &&
            &schema->types[type->to] == ends[1]->parts->type)
            return type;
    }
    return NULL;
}

static sluice_status try_edge_alias(st_source *source, const char *name, sluice_error *err)
{
    const st_schema *schema = source->schema;
    for (const char *gap = strchr(name, '_'); gap; gap = strchr(gap + 1, '_')) {
        PF_TRY(try_end(source, name, (size_t)(gap - name), &source->ends[0], err));
        for (uint32_t i = schema->shared_labels.count; i > 0 && source->ends[0]->name; i--) {
            const char *label = schema->shared_labels.names[i - 1],
                       *end = skip_label(gap + 1, label, source->state->folds);
            if (!end || !*end)
                continue;
            PF_TRY(try_end(source, end + 1, strlen(end + 1), &source->ends[1], err));
            const st_type_def *type = shared_between(schema, source->ends);
            if (type)
                return become_alias(source, name, type, &label, 1, err);
        }
    }
    return SLUICE_OK;
}

/* ---- opening ---- */

static sluice_status try_name(st_source *source, const char *name, st_wanted wanted, sluice_error *err)
{
    const st_type_def *type = st_schema_find(source->schema, name);
    if (type)
        become_type(source, type);
    else
        PF_TRY(try_labels(source, name, wanted, err));
    if (source->name || strlen(name) >= ST_ALIAS_BYTES)
        return SLUICE_OK;
    if (wanted != ST_WANT_EDGES)
        PF_TRY(try_node_alias(source, name, err));
    return source->name || wanted == ST_WANT_NODES || source->schema->shared_labels.count == 0
               ? SLUICE_OK
               : try_edge_alias(source, name, err);
}

static sluice_status finish(st_source **source, sluice_status status)
{
    if (status != SLUICE_OK || !(*source)->name) {
        st_source_close(*source);
        *source = NULL;
    }
    return status;
}

sluice_status st_source_find(const st_schema *schema, const char *name, st_wanted wanted, st_source **ret_source,
                             sluice_error *err)
{
    PF_TRY(new_source(schema, ret_source, err));
    return finish(ret_source, try_name(*ret_source, name, wanted, err));
}

static void offer_label(void *nearest, const char *label, bool edge)
{
    (void)edge;
    st_nearest_offer(nearest, label);
}

static sluice_status fail_unknown(st_snapshot *snapshot, const char *name, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    const int colon = name[0] == ':';
    st_nearest nearest;
    st_nearest_begin(&nearest, name + colon);
    st_each_label(schema, offer_label, &nearest);
    const bool known = nearest.best && strcmp(nearest.best, name + colon) == 0;
    if (known)
        return pf_fail_private(err, SLUICE_USAGE, "the name is of the wrong kind", "\"%s\" names %s", name,
                               use_of(schema, nearest.best, ST_WANT_ANY).nodes ? "nodes, not relationships"
                                                                               : "relationships, not nodes");
    if (colon) {
        pf_fail_private(err, SLUICE_USAGE, "the schema has no such label",
                        "there is no label or relationship type \"%s\"", name);
        pf_hint(err, "`sluice describe GRAPH` lists them");
    } else {
        PF_ALWAYS(st_snapshot_type(snapshot, name, &(const st_type_def *){0}, err) == SLUICE_USAGE);
    }
    if (nearest.best && (colon || !st_schema_nearest(schema, name)))
        pf_hint(err, "did you mean \"%.*s%s\"?", colon, name, nearest.best);
    return SLUICE_USAGE;
}

static sluice_status open_name(st_snapshot *snapshot, const char *name, st_wanted wanted, bool folds,
                               st_source **ret_source, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    const st_type_def *type = wanted == ST_WANT_ANY ? NULL : st_schema_find(schema, name);
    char label[ST_LABEL_NAME_BYTES];
    if (type && type->edge != (wanted == ST_WANT_EDGES) && st_spell_label(schema, name, wanted, label))
        name = label;
    PF_TRY(new_source(schema, ret_source, err));
    (*ret_source)->snapshot = snapshot;
    (*ret_source)->state->folds = folds;
    return finish(ret_source, try_name(*ret_source, name, wanted, err));
}

sluice_status st_source_open(st_snapshot *snapshot, const char *name, st_wanted wanted, st_source **ret_source,
                             sluice_error *err)
{
    PF_TRY(open_name(snapshot, name, wanted, false, ret_source, err));
    return *ret_source ? SLUICE_OK : fail_unknown(snapshot, name, err);
}

sluice_status st_source_open_given(st_snapshot *snapshot, const char *name, st_wanted wanted, st_source **ret_source,
                                   sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    char label[ST_LABEL_NAME_BYTES];
    PF_TRY(st_source_open(snapshot, st_resolve_name(schema, name, wanted, label), wanted, ret_source, err));
    (*ret_source)->state->as_stored = is_type_spelling(schema, name);
    return SLUICE_OK;
}

sluice_status st_source_open_folded(st_snapshot *snapshot, const char *name, st_source **ret_source, sluice_error *err)
{
    PF_TRY(open_name(snapshot, name, ST_WANT_ANY, false, ret_source, err));
    return *ret_source ? SLUICE_OK : open_name(snapshot, name, ST_WANT_ANY, true, ret_source, err);
}

sluice_status st_source_open_scope(st_snapshot *snapshot, const st_scope *scope, st_source **ret_source,
                                   sluice_error *err)
{
    if (scope->type)
        return st_source_open(snapshot, scope->type, ST_WANT_ANY, ret_source, err);
    PF_TRY(new_source(st_snapshot_view(snapshot)->schema, ret_source, err));
    (*ret_source)->snapshot = snapshot;
    return finish(ret_source, become_scope(*ret_source, scope->count ? scope->labels[0] : "the graph", scope, err));
}

const st_part *st_source_part(const st_source *source, uint64_t table)
{
    for (uint32_t i = 0; i < source->part_count; i++)
        if (source->parts[i].type->table == table)
            return &source->parts[i];
    return NULL;
}

bool st_source_has_labels(const st_source *source, const st_part *part, st_datum cell)
{
    uint32_t count = 0;
    if (part->whole || !st_scope_has_row(&source->scope, part->type, cell))
        return part->whole;
    if (!source->alias || source->scope.edges)
        return true;
    for (st_datum item; cell.bytes && st_items_next(ST_LIST_OF(ST_STRING), &cell, &item);)
        count++;
    return count == source->scope.count;
}
