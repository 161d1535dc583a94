/*
 * Where to search: from --using, --on and the schema's rules to one rule for each half (ranking.h).
 */
#include "store/schema/nearest.h"
#include "store/search/ranking.h"

/* ---- the indexes of a collection ---- */

bool st_search_is_declared(const st_rule *rule, const st_type_def *type)
{
    const st_index_def *def = st_type_find_index(type, rule->name);
    bool same = def && !def->derived && def->kind == st_rule_index_kind(rule->kind) && def->count == rule->count &&
                def->option == rule->option && st_index_dimensions(type, def) == rule->dimensions;
    for (uint32_t i = 0; same && i < def->count; i++)
        same = strcmp(type->properties[def->properties[i]].name, rule->properties[i]) == 0;
    return same;
}

typedef enum relevance { UNRELATED, POSSIBLE, LIKELY, OWN } relevance;

/* A label's indexes are those that name it. A type's come before those of the labels that only some of its rows have. */
static relevance relevance_of(const st_search_run *run, const st_rule *rule)
{
    const st_scope *scope = &run->collection->scope;
    if (st_rule_is_constraint(rule) || rule->scope.edges != scope->edges)
        return UNRELATED;
    if (!scope->type) {
        for (uint32_t i = 0; i < scope->count * rule->scope.count; i++)
            if (strcmp(scope->labels[i % scope->count], rule->scope.labels[i / scope->count]) == 0)
                return OWN;
        return UNRELATED;
    }
    const st_type_def *type = run->searchers[0].type;
    if (st_search_is_declared(rule, type))
        return OWN;
    if ((!run->schema->open && !rule->listed) || st_rule_extent(rule, type) == ST_NO_ROWS)
        return UNRELATED;
    if (st_type_find_property(type, rule->properties[0]) < 0)
        return POSSIBLE;
    return rule->listed && st_scope_has_row(&rule->scope, type, (st_datum){0}) ? OWN : LIKELY;
}

static sluice_status fail_unknown(const st_search_run *run, const char *name, bool index, sluice_error *err)
{
    st_nearest nearest;
    pf_fail_private(err, SLUICE_USAGE, index ? "unknown index" : "unknown property", "%s has no %s \"%s\"",
                    run->collection->name, index ? "index" : "property", name);
    st_nearest_begin(&nearest, name);
    for (uint32_t i = 0; index && i < run->schema->rule_count; i++)
        if (relevance_of(run, &run->schema->rules[i]) != UNRELATED)
            st_nearest_offer(&nearest, run->schema->rules[i].name);
    for (const st_searcher *each = run->searchers; !index && each < run->end; each++)
        for (uint32_t i = 0; i < each->type->property_count; i++)
            st_nearest_offer(&nearest, each->type->properties[i].name);
    if (nearest.best)
        pf_hint(err, "did you mean %s?", nearest.best);
    return SLUICE_USAGE;
}

static sluice_status add_index(st_search_run *run, const char *name, sluice_error *err)
{
    const st_rule *found = NULL;
    for (uint32_t i = 0; i < run->schema->rule_count; i++) {
        const st_rule *rule = &run->schema->rules[i];
        if (strcmp(rule->name, name) == 0 && relevance_of(run, rule) > (found ? relevance_of(run, found) : UNRELATED))
            found = rule;
    }
    if (!found)
        return fail_unknown(run, name, true, err);
    if (st_rule_index_kind(found->kind) == ST_INDEX_SORTED)
        return pf_fail_private(err, SLUICE_USAGE, "a sorted index cannot rank rows",
                               "%s is a sorted index, which cannot rank rows; --where uses it by itself", name);
    st_half *to = &run->halves[found->kind == ST_RULE_VECTOR];
    if (to->named)
        return pf_fail(err, SLUICE_USAGE, "--using names two %s indexes: choose one", st_rule_kind_name(found->kind));
    to->named = found;
    return SLUICE_OK;
}

/* The name of an index may contain commas. `names` may be NULL. */
static bool names_one_index(const st_search_run *run, const char *names)
{
    for (uint32_t i = 0; names && i < run->schema->rule_count; i++)
        if (strcmp(run->schema->rules[i].name, names) == 0 && relevance_of(run, &run->schema->rules[i]) != UNRELATED)
            return true;
    return false;
}

/* ---- properties ---- */

bool st_search_has_property(const st_rule *rule, const char *name)
{
    for (uint32_t i = 0; i < rule->count; i++)
        if (strcmp(rule->properties[i], name) == 0)
            return true;
    return false;
}

static sluice_status note_value(void *found, st_hit row, st_datum value, sluice_error *err)
{
    (void)row, (void)value, (void)err;
    *(bool *)found = true;
    return SLUICE_OK;
}

/* Does a column or an index show that this kind of search suits the property? */
static bool suits_schema(const st_search_run *run, st_rule_kind kind, const char *name)
{
    for (const st_searcher *each = run->searchers; each < run->end && name[0] != '_'; each++) {
        const int column = st_type_find_property(each->type, name);
        if (column >= 0 && st_search_accepts(st_rule_index_kind(kind), each->type->properties[column].type))
            return true;
    }
    for (uint32_t i = 0; i < run->schema->rule_count; i++) {
        const st_rule *rule = &run->schema->rules[i];
        if (rule->kind == kind && st_search_has_property(rule, name) && relevance_of(run, rule) != UNRELATED)
            return true;
    }
    return false;
}

/* Does a loose row? */
static sluice_status suits_rows(st_search_run *run, st_rule_kind kind, const char *name, bool *ret_suits,
                                sluice_error *err)
{
    const st_rule rule = {.kind = kind, .properties = &name, .count = 1, .option = "none", .home = ""};
    for (st_searcher *each = run->searchers; each < run->end && !*ret_suits; each++) {
        PF_TRY(st_searcher_bind(each, &rule, 0, err));
        PF_TRY(st_searcher_each_unstored(each, note_value, ret_suits, err));
        for (uint32_t i = 0; i < each->list->count && !*ret_suits; i++)
            PF_TRY(st_searcher_each_loose(each, i, NULL, note_value, ret_suits, err));
    }
    return SLUICE_OK;
}

static sluice_status fail_property(const st_search_run *run, const char *name, sluice_error *err)
{
    for (const st_searcher *each = run->searchers; each < run->end; each++) {
        const int column = st_type_find_property(each->type, name);
        if (column >= 0)
            PF_TRY(st_index_define_search(each->type, run->request->text ? ST_INDEX_TEXT : ST_INDEX_VECTOR,
                                          &(uint32_t){(uint32_t)column}, 1, NULL, &(st_index_def){0}, err));
    }
    return fail_unknown(run, name, false, err);
}

static sluice_status add_property(st_search_run *run, const char *name, sluice_error *err)
{
    st_half *to = NULL;
    bool suits = false;
    for (uint32_t i = ST_HALVES; i-- > 0 && !suits;) {
        to = &run->halves[i];
        suits = to->query && suits_schema(run, to->rule.kind, name);
    }
    for (uint32_t i = ST_HALVES; i-- > 0 && !suits;) {
        to = &run->halves[i];
        PF_TRY(to->query ? suits_rows(run, to->rule.kind, name, &suits, err) : SLUICE_OK);
    }
    if (!suits)
        return fail_property(run, name, err);
    if (st_search_has_property(&to->rule, name))
        return pf_fail_private(err, SLUICE_USAGE, "--on names a property twice", "\"%s\" appears twice", name);
    if (to->rule.kind == ST_RULE_VECTOR && to->rule.count > 0)
        return pf_fail(err, SLUICE_USAGE, "--on names two vector properties: choose one");
    if (to->rule.count == ST_INDEX_PROPERTIES_MAX)
        return pf_fail(err, SLUICE_USAGE, "--on names more than %d properties", ST_INDEX_PROPERTIES_MAX);
    to->rule.properties = to->properties;
    to->properties[to->rule.count++] = name;
    return SLUICE_OK;
}

/* The names stay in run->names until the next call. */
static sluice_status each_name(st_search_run *run, const char *names, typeof(add_index) *add, sluice_error *err)
{
    run->names.length = 0;
    if (names)
        PF_TRY(pf_buffer_append(&run->names, names, strlen(names) + 1, err));
    for (size_t at = 0; at < run->names.length;) {
        char *name = (char *)run->names.data + at;
        name[strcspn(name, ",")] = '\0';
        at += strlen(name) + 1;
        PF_TRY(add(run, name, err));
    }
    return SLUICE_OK;
}

/* ---- the choice ---- */

static bool same_properties(const st_rule *a, const st_rule *b)
{
    bool same = a->count == b->count;
    for (uint32_t i = 0; same && i < a->count; i++)
        same = st_search_has_property(b, a->properties[i]);
    return same;
}

/* The most relevant index with the half's properties, if it has any, and with this option, unless that is NULL. *ret_rival is
 * one that is as relevant, and would rank differently. */
static const st_rule *find_index(const st_search_run *run, const st_rule *wanted, const char *option,
                                 const st_rule **ret_rival)
{
    const st_rule *found = NULL;
    relevance best = UNRELATED;
    for (uint32_t i = 0; i < run->schema->rule_count; i++) {
        const st_rule *rule = &run->schema->rules[i];
        if (rule->kind != wanted->kind || (option && option != rule->option) ||
            (wanted->count && !same_properties(rule, wanted)))
            continue;
        const relevance own = relevance_of(run, rule);
        if (own > best) {
            best = own;
            found = rule;
            *ret_rival = NULL;
        } else if (found && own == best && (found->option != rule->option || !same_properties(found, rule))) {
            *ret_rival = rule;
        }
    }
    return found;
}

static sluice_status fail_index(const st_search_run *run, const st_half *half, sluice_error *err)
{
    const st_rule *other = half->named ? half->named : find_index(run, &half->rule, NULL, &(const st_rule *){0});
    if (other) {
        pf_fail_private(err, SLUICE_USAGE, "the index has another language or metric",
                        "the index %s has the %s %s, not %s", other->name,
                        st_index_option_name(st_rule_index_kind(other->kind)), other->option, half->option);
        pf_hint(err, "to search without the index, name the properties with --on");
        return SLUICE_USAGE;
    }
    pf_fail_private(err, SLUICE_USAGE, "the type has no index for this search", "%s has no %s index",
                    run->collection->name, st_rule_kind_name(half->rule.kind));
    pf_hint(err, "name the properties to search with --on, or declare an index in the schema");
    return SLUICE_USAGE;
}

static sluice_status choose_rule(const st_search_run *run, st_half *half, sluice_error *err)
{
    st_rule *rule = &half->rule;
    const char *kind = st_rule_kind_name(rule->kind);
    const st_rule *found = half->named, *rival = NULL;
    if (found && rule->count > 0)
        return pf_fail(err, SLUICE_USAGE, "both --using and --on say where to search the %s: give one", kind);
    PF_TRY(st_index_find_option(st_rule_index_kind(rule->kind), half->option, &rule->option, err));
    if (!found)
        found = find_index(run, rule, half->option ? rule->option : NULL, &rival);
    if (rival) {
        pf_fail_private(err, SLUICE_USAGE, "several indexes could serve the search",
                        "%s has several %s indexes, such as %s and %s", run->collection->name, kind, found->name,
                        rival->name);
        pf_hint(err, "choose one with --using");
        return SLUICE_USAGE;
    }
    const bool has_properties = rule->count > 0;
    if (found && (!half->option || found->option == rule->option))
        *rule = *found;
    else if (!has_properties)
        return fail_index(run, half, err);
    if (has_properties) /* so that an index changes no answer */
        rule->dimensions = 0;
    rule->home = run->collection->name;
    return SLUICE_OK;
}

sluice_status st_search_choose(st_search_run *run, sluice_error *err)
{
    const st_search_request *request = run->request;
    if (!request->text && !request->vector)
        return pf_fail(err, SLUICE_USAGE, "a search needs --text, --vector or both");
    if (request->rule)
        run->halves[request->rule->kind == ST_RULE_VECTOR].named = request->rule;
    PF_TRY(names_one_index(run, request->using) ? add_index(run, request->using, err)
                                                : each_name(run, request->using, add_index, err));
    PF_TRY(each_name(run, request->on, add_property, err));
    for (st_half *half = run->halves; half < run->halves + ST_HALVES; half++) {
        const st_index_kind kind = st_rule_index_kind(half->rule.kind);
        if (half->query)
            PF_TRY(choose_rule(run, half, err));
        else if (half->option || half->named)
            return pf_fail(err, SLUICE_USAGE, "--%s is missing: the %s applies only to it", st_index_kind_name(kind),
                           half->named ? "index" : st_index_option_name(kind));
    }
    if (request->skipped) /* what suits_rows has noted */
        request->skipped->warning[0] = '\0';
    return SLUICE_OK;
}
