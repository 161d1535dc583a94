/* The property that a bare name means (bare_names.h). */
#include "store/labels/bare_names.h"
#include "store/element/identify.h"
#include "store/labels/first_value.h"
#include "store/read/extra_order.h"
#include "store/schema/extra.h"
#include <ctype.h>

/* ---- kinds ---- */

enum { KIND_STRING = 1, KIND_NUMBER = 2, KIND_BOOL = 4, KIND_TIME = 8, KIND_LIST = 16 };
enum { NO_STRING = KIND_NUMBER | KIND_BOOL | KIND_TIME | KIND_LIST };

enum {
    NO_FIT,
    FITS_AS_TEXT, /* the property holds strings, and the value looks like something else */
    FITS_EXACTLY,
    MAY_FIT /* the schema does not show the property's kind */
};

static bool parses_as(st_type type, const st_node *string, st_datum_room *room, st_datum *ret_value)
{
    return st_datum_parse(type, (st_text_style){0}, string->text, string->length, room, ret_value, NULL) == SLUICE_OK;
}

st_type st_bare_parse(const st_node *string, st_name_form form, st_datum_room *room, st_datum *ret_value)
{
    static const st_type types[] = {ST_DATE, ST_TIMESTAMP, ST_BOOL, ST_INT64, ST_UINT64, ST_FLOAT64};
    const bool is_code = string->length > 1 && string->text[0] == '0' && string->text[1] != '.'; /* 007 is no number */
    const size_t count = form == ST_NAME_TEXT && !is_code ? sizeof types / sizeof *types : 2;

    for (size_t i = 0; i < count; i++)
        if (parses_as(types[i], string, room, ret_value))
            return types[i];
    return ST_STRING;
}

uint8_t st_bare_kind_of(st_type type)
{
    if (st_type_has_items(type))
        return KIND_LIST;
    if (st_type_is_number(type) || st_type_kind(type) == ST_DECIMAL)
        return KIND_NUMBER;
    if (type == ST_DATE || type == ST_TIMESTAMP)
        return KIND_TIME;
    return type == ST_BOOL ? KIND_BOOL : KIND_STRING;
}

uint8_t st_bare_kind_of_json(const st_node *value)
{
    if (value->kind == ST_NODE_NULL)
        return 0;
    if (value->kind == ST_NODE_STRING)
        return KIND_STRING;
    return value->kind == ST_NODE_NUMBER ? KIND_NUMBER : NO_STRING;
}

/* Nan parses as a float, but is more likely a name. */
static bool is_word(const st_node *string)
{
    return string->length > 0 && isalpha((unsigned char)string->text[0]);
}

static unsigned kind_of_name(const st_name *name)
{
    st_node value = *name->value;

    if (value.kind == ST_NODE_ARRAY)
        return KIND_LIST;
    if (value.kind != ST_NODE_STRING)
        return value.kind == ST_NODE_BOOL ? KIND_BOOL : KIND_NUMBER;
    if (name->respelled) {
        value.text = name->respelled;
        value.length = strlen(name->respelled);
    }
    const unsigned kind = st_bare_kind_of(st_bare_parse(&value, name->form, &(st_datum_room){0}, &(st_datum){0}));
    return kind == KIND_NUMBER && is_word(&value) ? KIND_STRING : kind;
}

/* ---- how well a name fits one rule ---- */

static bool spells_composite_key(const st_name *name, const st_type_def *type)
{
    st_key_values key;

    if (name->form != ST_NAME_TEXT || st_scope_extent(name->scope, type) == ST_NO_ROWS)
        return false;
    const sluice_status status = st_key_parse(type, name->value->text, &key, NULL);
    st_key_values_free(&key);
    return status != SLUICE_USAGE;
}

/* A key takes any spelling of its kind, such as "7" or 007 for an integer. 7.5 is then a key that no node has. */
static unsigned fit_key(const st_name *name, const st_type_def *type)
{
    const st_node *value = name->value;

    if (value->kind == ST_NODE_ARRAY)
        return value->count == type->key_count ? FITS_EXACTLY : NO_FIT;
    if (type->key_count > 1)
        return spells_composite_key(name, type) ? FITS_EXACTLY : NO_FIT;
    const st_type key_type = type->properties[type->key[0]].type;
    const unsigned kind = st_bare_kind_of(key_type);
    if (kind == kind_of_name(name))
        return FITS_EXACTLY;
    if (kind == KIND_STRING)
        return FITS_AS_TEXT;
    if (value->kind != ST_NODE_STRING || (kind == KIND_NUMBER && is_word(value)))
        return NO_FIT;
    const bool is_spelled =
        parses_as(kind == KIND_NUMBER ? ST_FLOAT64 : key_type, value, &(st_datum_room){0}, &(st_datum){0});
    return is_spelled ? FITS_AS_TEXT : NO_FIT;
}

static unsigned fit_as_key(const st_name *name, const st_rule *rule)
{
    return rule->kind == ST_RULE_KEY ? fit_key(name, st_schema_find(name->schema, rule->home)) : NO_FIT;
}

/* A mutation gives a constraint a column of strings whatever its values are, and puts the others in `_extra`. So such a column shows
 * a kind only if no value can have spilled. */
static bool shows_kind(const st_rule *rule, const st_type_def *type, st_type column)
{
    return column != ST_STRING || !st_type_spills(type) || st_rule_is_declared(rule, type);
}

/* 0 if the columns do not show them. */
static unsigned find_column_kinds(const st_name *name, const st_rule *rule)
{
    const st_schema *schema = name->grown ? name->grown : name->schema;
    unsigned kinds = 0;

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        if (st_rule_extent(rule, type) == ST_NO_ROWS)
            continue;
        const int property = st_visible_property(type, rule->properties[0]);
        if (property < 0)
            continue;
        const st_type column = type->properties[property].type;
        if (column == ST_JSON)
            return 0;
        if (shows_kind(rule, type, column))
            kinds |= st_bare_kind_of(column);
    }
    return kinds;
}

static unsigned fit_kinds(const st_name *name, unsigned kinds)
{
    if (kinds == 0)
        return MAY_FIT;
    if (kinds & kind_of_name(name))
        return FITS_EXACTLY;
    return (kinds & KIND_STRING) && name->value->kind == ST_NODE_STRING ? FITS_AS_TEXT : NO_FIT;
}

static unsigned fit_columns(const st_name *name, const st_rule *rule)
{
    unsigned kinds = name->given_kinds ? name->given_kinds[rule - name->schema->rules] : 0;

    if (kinds == 0)
        kinds = find_column_kinds(name, rule);
    return fit_kinds(name, kinds);
}

/* ---- the kinds of stored values ---- */

/* Adds those that the type's rows have for the property. The rows of other labels count too, which can only cause a refusal. */
static sluice_status add_stored_kinds(st_snapshot *snapshot, const st_type_def *type, const char *name, uint8_t *kinds,
                                      sluice_error *err)
{
    const int property = st_visible_property(type, name);
    st_table_reader *reader = NULL;
    st_spilled_kinds spilled;
    bool is_empty = true;

    PF_TRY(st_table_reader_get(snapshot, type->table, &reader, err));
    PF_TRY(st_find_spilled_kinds(reader, name, &spilled, err));
    if (spilled.has_numbers)
        *kinds |= KIND_NUMBER;
    if (spilled.has_strings)
        *kinds |= KIND_STRING;
    if (spilled.has_others)
        *kinds |= NO_STRING;
    if (property >= 0)
        PF_TRY(st_column_is_empty(snapshot, type->table, (uint32_t)property, &is_empty, err));
    if (is_empty)
        return SLUICE_OK;
    const st_type column = type->properties[property].type;
    *kinds |= column == ST_JSON ? KIND_STRING | NO_STRING : st_bare_kind_of(column);
    return SLUICE_OK;
}

/* Sets each->held. A property without values has strings, like the column that a constraint adds for it. */
static sluice_status find_held_kinds(const st_name *name, st_bare_rule *each, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(name->snapshot)->schema;
    const st_rule *rule = each->rule;
    st_held_kinds own = {0}, *held = name->held_kinds ? &name->held_kinds[rule - name->schema->rules] : &own;

    for (uint32_t i = 0; !held->is_read && i < schema->type_count; i++)
        if (st_rule_reaches(rule, &schema->types[i]))
            PF_TRY(add_stored_kinds(name->snapshot, &schema->types[i], rule->properties[0], &held->stored, err));
    held->is_read = true;
    each->held = held->stored | held->written;
    if (each->held == 0)
        each->held = KIND_STRING;
    return SLUICE_OK;
}

/* ---- foreign keys ---- */

static bool has_foreign_key(const st_scope *scope, const st_type_def *type)
{
    if (scope->type || scope->count == 0 || type->key_count == 0 || st_has_generated_key(type))
        return false;
    for (uint32_t i = 0; i < scope->count; i++)
        if (st_type_has_label(type, scope->labels[i]))
            return false;
    return st_scope_extent(scope, type) != ST_NO_ROWS;
}

bool st_bare_is_foreign(const st_name *name, const st_rule *rule)
{
    return rule->kind == ST_RULE_KEY && !name->scope->type && name->scope->count > 0 &&
           has_foreign_key(name->scope, st_schema_find(name->schema, rule->home));
}

/* The first constraint of the scope's own labels that fits the name as well as a foreign key does, or NULL. */
static const st_rule *find_own_rule(const st_name *name, unsigned foreign_fit)
{
    const st_schema *schema = name->schema;

    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++) {
        if (st_rule_coverage(rule, name->scope, NULL) == ST_COVERS_NONE)
            continue;
        if (fit_as_key(name, rule) != NO_FIT || (rule->count == 1 && fit_columns(name, rule) >= foreign_fit))
            return rule;
    }
    return NULL;
}

bool st_name_may_be_key(const st_name *name, const st_type_def *type)
{
    if (name->value->kind == ST_NODE_OBJECT || !has_foreign_key(name->scope, type))
        return true;
    return !find_own_rule(name, fit_key(name, type));
}

/* ---- deciding ---- */

static bool has_same_property(const st_rule *a, const st_rule *b)
{
    return a->count == 1 && b->count == 1 && strcmp(a->properties[0], b->properties[0]) == 0;
}

/* The first of the rules that is meant and has another property than `rule`, or else the first that is a rival and has; or NULL. */
static const char *find_other_property(const st_bare_rule *first, const st_bare_rule *end, const st_rule *rule)
{
    for (st_bare_role role = ST_BARE_MEANT; role <= ST_BARE_RIVAL; role++)
        for (const st_bare_rule *each = first; each < end; each++)
            if (each->role == role && !has_same_property(each->rule, rule))
                return each->rule->properties[0];
    return NULL;
}

/* Each `fit` is that of a key which the name means, or NO_FIT. */
static void choose_keys(const st_name *name, st_bare_rule *first, st_bare_rule *end)
{
    bool displaces = false;

    for (const st_bare_rule *each = first; each < end; each++)
        displaces |= each->rule->kind == ST_RULE_UNIQUE && each->rule->count == 1;
    for (st_bare_rule *each = first; each < end; each++) {
        if (each->fit == NO_FIT || each->rule->count > 1)
            continue;
        if (displaces || st_rule_is_spread(name->schema, each->rule))
            each->role = ST_BARE_MEANT;
        for (st_bare_rule *same = first; same < end; same++)
            if (same->rule->kind == ST_RULE_UNIQUE && has_same_property(same->rule, each->rule))
                same->role = ST_BARE_MEANT;
    }
}

/* In other tables than its own, the property of a key can have values of other kinds. */
static bool takes_any_value(const st_name *name, const st_rule *rule)
{
    if (rule->count > 1)
        return false;
    return rule->kind == ST_RULE_UNIQUE || (!st_bare_is_foreign(name, rule) && st_rule_is_spread(name->schema, rule));
}

/* The only property of the rivals that fits best, as one of its rules; or NULL. */
static const st_rule *find_best_fit(const st_name *name, st_bare_rule *first, st_bare_rule *end)
{
    const st_rule *chosen = NULL;
    unsigned best = FITS_AS_TEXT;

    for (st_bare_rule *each = first; each < end; each++) {
        each->fit = NO_FIT;
        if (each->role == ST_BARE_RIVAL)
            each->fit = each->held ? fit_kinds(name, each->held) : fit_columns(name, each->rule);
        if (each->fit == FITS_EXACTLY)
            best = FITS_EXACTLY;
    }
    for (const st_bare_rule *each = first; each < end; each++) {
        if (each->fit < best)
            continue;
        if (chosen && !has_same_property(chosen, each->rule))
            return NULL;
        chosen = each->rule;
    }
    return chosen;
}

static void choose_property(const st_name *name, st_bare_rule *first, st_bare_rule *end)
{
    const st_rule *chosen = NULL;

    for (st_bare_rule *each = first; each < end; each++)
        if (takes_any_value(name, each->rule)) {
            each->role = ST_BARE_RIVAL;
            chosen = each->rule;
        }
    if (chosen && find_other_property(first, end, chosen))
        chosen = find_best_fit(name, first, end);
    for (st_bare_rule *each = first; chosen && each < end; each++)
        if (each->role == ST_BARE_RIVAL && has_same_property(each->rule, chosen))
            each->role = ST_BARE_MEANT;
}

/* Returns whether the name means a key. */
static bool decide_group(const st_name *name, st_bare_rule *first, st_bare_rule *end)
{
    bool means_key = false;

    for (st_bare_rule *each = first; each < end; each++) {
        each->fit = fit_as_key(name, each->rule);
        if (each->fit != NO_FIT && st_bare_is_foreign(name, each->rule) && find_own_rule(name, each->fit))
            each->fit = NO_FIT;
        means_key |= each->fit != NO_FIT;
    }
    if (means_key) {
        choose_keys(name, first, end);
        return true;
    }
    choose_property(name, first, end);
    for (st_bare_rule *each = first; each < end; each++)
        if (st_bare_is_foreign(name, each->rule) && fit_as_key(name, each->rule) != NO_FIT)
            each->role = ST_BARE_RIVAL;
    for (st_bare_rule *each = first; each < end; each++) {
        if (each->role == ST_BARE_RIVAL)
            each->other = find_other_property(first, end, each->rule);
        if (each->role == ST_BARE_RIVAL && !each->other) /* a foreign key on the property that is meant */
            each->role = ST_BARE_MEANT;
    }
    return false;
}

/* Decides again if the name is in doubt because the columns of a rival show no kind. Only such a name costs a read of values. */
static sluice_status decide_by_values(const st_name *name, st_bare_rule *first, st_bare_rule *end, sluice_error *err)
{
    bool knows_more = false;

    for (st_bare_rule *each = first; name->snapshot && each < end; each++) {
        if (each->role != ST_BARE_RIVAL || each->fit != MAY_FIT)
            continue;
        PF_TRY(find_held_kinds(name, each, err));
        knows_more = true;
    }
    if (!knows_more)
        return SLUICE_OK;
    for (st_bare_rule *each = first; each < end; each++) {
        each->role = ST_BARE_UNUSED;
        each->other = NULL;
    }
    (void)decide_group(name, first, end);
    return SLUICE_OK;
}

/* Prefers one whose columns have the name's kind. */
static const char *find_displaced_by(const st_name *name, const st_rule *key)
{
    const st_schema *schema = name->schema;
    const st_type_def *home = st_schema_find(schema, key->home);
    const char *found = NULL;

    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++) {
        if (rule->kind != ST_RULE_UNIQUE || rule->count > 1 || has_same_property(rule, key) ||
            st_rule_coverage(rule, &key->scope, home) != ST_COVERS_ALL)
            continue;
        const unsigned fit = fit_columns(name, rule);
        if (fit == FITS_EXACTLY)
            return rule->properties[0];
        if (fit != NO_FIT && !found)
            found = rule->properties[0];
    }
    return found;
}

const char *st_bare_find_displaced(const st_name *name)
{
    const st_schema *schema = name->schema;
    const st_type_def *type = name->scope->type ? st_schema_find(schema, name->scope->type) : NULL;
    const char *found = NULL;

    if (name->value->kind == ST_NODE_OBJECT || name->value->kind == ST_NODE_NULL)
        return NULL;
    for (const st_rule *rule = schema->rules; !found && rule < schema->rules + schema->rule_count; rule++)
        if (st_rule_coverage(rule, name->scope, type) >= ST_COVERS_SOME && fit_as_key(name, rule) != NO_FIT)
            found = find_displaced_by(name, rule);
    return found;
}

static uint64_t hash_labels(const st_scope *scope)
{
    uint64_t sum = 0;

    if (scope->count == 0 && scope->type)
        return pf_xxh64_of(scope->type, strlen(scope->type));
    for (uint32_t i = 0; i < scope->count; i++)
        sum += pf_xxh64_of(scope->labels[i], strlen(scope->labels[i]));
    return sum;
}

static int compare_groups(const void *a, const void *b)
{
    const st_bare_rule *left = a, *right = b;

    if (left->group != right->group)
        return left->group < right->group ? -1 : 1;
    return (left->rule > right->rule) - (left->rule < right->rule);
}

sluice_status st_bare_decide(const st_name *name, st_bare_rules *rules, bool *ret_means_key, sluice_error *err)
{
    *ret_means_key = false;
    if (!name->scope->type && name->scope->count == 0 && rules->count > 1) {
        for (size_t i = 0; i < rules->count; i++)
            rules->items[i].group = hash_labels(&rules->items[i].rule->scope);
        pf_items_sort(rules->items, rules->count, sizeof *rules->items, compare_groups);
    }
    for (size_t first = 0, end = 0; first < rules->count; first = end) {
        while (end < rules->count && rules->items[end].group == rules->items[first].group)
            end++;
        if (decide_group(name, rules->items + first, rules->items + end))
            *ret_means_key = true;
        else
            PF_TRY(decide_by_values(name, rules->items + first, rules->items + end, err));
    }
    return SLUICE_OK;
}
