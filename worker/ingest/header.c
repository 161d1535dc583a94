#include "worker/ingest/header.h"
#include "store/value/point.h"
#include "worker/ingest/hints.h"

#include "platform/array.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "store/format/utf8.h"
#include "store/schema/labels.h"
#include "store/schema/nearest.h"
#include "store/value/scalar.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HEADER_MAX (UINT64_C(1) << 20) /* bytes of a header; a longer "header" is no table */
#define UNFILLED   UINT32_MAX

/* Which input column fills what; for finding columns that are named twice and what is missing. */
typedef struct resolver {
    const st_schema *schema;
    const st_type_def *type;
    wk_mapping *mapping;
    uint32_t column_count;
    uint32_t *filled_by;                  /* per column of the type */
    uint32_t ends[2][ST_KEY_MEMBERS_MAX]; /* per member of from and to */
    uint32_t local_id;                    /* the load-local name of a node without key */
    bool syncs, was_imported;
    wk_fault *fault;
} resolver;

static bool text_is(const wk_name *name, const char *word)
{
    return name->length == strlen(word) && (name->length == 0 || memcmp(name->text, word, name->length) == 0);
}

static bool text_is_caseless(const wk_name *name, const char *word)
{
    return st_ascii_is(name->text, name->length, word);
}

static const st_type_def *end_type(const resolver *r, unsigned end)
{
    return &r->schema->types[end == 0 ? r->type->from : r->type->to];
}

static uint32_t find_property(const st_type_def *type, const wk_name *name)
{
    for (uint32_t i = 0; i < type->property_count; i++)
        if (text_is(name, type->properties[i].name))
            return i;
    return UNFILLED;
}

static void refuse(resolver *r, uint32_t field, const char *what, const wk_name *name)
{
    char shown[WK_SHOWN_ROOM];

    r->fault->column = field;
    wk_fault_set(r->fault, SLUICE_INPUT_SYNTAX, "column %s %s", wk_shown(name->text, name->length, shown), what);
    wk_hint(r->fault, "correct the header row; the name x:IGNORE skips a column");
}

/* Gives a place to an input column; false when another one has it already. */
static bool fill(resolver *r, uint32_t field, uint32_t *place, const wk_name *name)
{
    if (*place != UNFILLED) {
        refuse(r, field, "is named twice", name);
        if (!text_is(name, r->mapping->targets[*place].name))
            wk_fault_set(r->fault, SLUICE_INPUT_SYNTAX, "columns \"%s\" and \"%.*s\" supply the same value twice",
                         r->mapping->targets[*place].name, (int)name->length, name->text);
        wk_hint(r->fault, "remove one of them, or name it x:IGNORE");
        return false;
    }
    *place = field;
    return true;
}

static void take_column(resolver *r, uint32_t field, uint32_t column, const wk_name *name)
{
    if (!fill(r, field, &r->filled_by[column], name))
        return;
    r->mapping->targets[field].kind = WK_TARGET_COLUMN;
    r->mapping->targets[field].column = column;
    if (r->type->edge && column < 2)
        for (uint32_t m = 0; m < ST_KEY_MEMBERS_MAX; m++)
            if (r->ends[column][m] != UNFILLED)
                refuse(r, field, "is given both as one column and by its members", name);
}

static void take_member(resolver *r, uint32_t field, unsigned end, uint32_t member, const wk_name *name)
{
    if (end_type(r, end)->key_count == 1) {
        take_column(r, field, end, name);
        return;
    }
    if (r->filled_by[end] != UNFILLED)
        refuse(r, field, "is given both as one column and by its members", name);
    else if (fill(r, field, &r->ends[end][member], name)) {
        r->mapping->targets[field].kind = WK_TARGET_MEMBER;
        r->mapping->targets[field].column = end;
        r->mapping->targets[field].member = member;
    }
}

/* `from.A`: true when the name has that form and A is a member of the end's key. */
static bool take_dotted(resolver *r, uint32_t field, const wk_name *name)
{
    static const char *const prefix[2] = {"from.", "to."};

    for (unsigned end = 0; end < 2; end++) {
        size_t length = strlen(prefix[end]);
        if (name->length <= length || memcmp(name->text, prefix[end], length) != 0)
            continue;
        wk_name rest = {name->text + length, name->length - length};
        const st_type_def *type = end_type(r, end);
        for (uint32_t m = 0; m < type->key_count; m++)
            if (text_is(&rest, type->properties[type->key[m]].name)) {
                take_member(r, field, end, m, name);
                return true;
            }
    }
    return false;
}

/* A column that names its rows for the edges of the load; it may fill a property, too. */
static void name_row(resolver *r, uint32_t field, const wk_name *name)
{
    if (!r->fault->present && fill(r, field, &r->local_id, name) && !r->type->edge)
        r->mapping->targets[field].names = WK_NAMES_ROW;
}

/* A name without a colon, taken as it stands. False: not known (yet). */
static bool take_plain(resolver *r, uint32_t field, const wk_name *name)
{
    const st_type_def *type = r->type;
    uint32_t property = find_property(type, name);

    if (type->edge && (text_is(name, "from") || text_is(name, "to")))
        take_column(r, field, text_is(name, "to"), name);
    else if (property != UNFILLED)
        take_column(r, field, property + (type->edge ? 2 : 0), name);
    else if (text_is(name, "_row_id") && (type->edge ? type->identity == ST_EDGE_PARALLEL : type->key_count == 0))
        name_row(r, field, name); /* not kept */
    else if (!type->edge || !take_dotted(r, field, name))
        return false;
    return true;
}

/* The usual other names of an edge's ends, where nothing else gives that end. */
static bool take_synonym(resolver *r, uint32_t field, const wk_name *name)
{
    static const char *const words[2][2] = {{"src", "source"}, {"dst", "target"}};

    for (unsigned end = 0; r->type->edge && end < 2; end++)
        for (unsigned i = 0; i < 2; i++)
            if (text_is(name, words[end][i])) {
                take_column(r, field, end, name);
                return true;
            }
    return false;
}

/* Takes the text before `stop` off *rest, without the spaces and quotes around it. */
static wk_name take_until(wk_name *rest, char stop)
{
    const bool is_quoted = rest->length > 1 && rest->text[0] == '\'';
    const char *close = is_quoted ? memchr(rest->text + 1, '\'', rest->length - 1) : NULL;
    const size_t skipped = close ? (size_t)(close - rest->text) : 0;
    const char *found = memchr(rest->text + skipped, stop, rest->length - skipped);
    wk_name part = {rest->text, found ? (size_t)(found - rest->text) : rest->length};

    rest->text += part.length + (found != NULL);
    rest->length -= part.length + (found != NULL);
    for (; part.length && strchr(" '\"", part.text[0]); part.length--)
        part.text++;
    while (part.length && strchr(" '\"", part.text[part.length - 1]))
        part.length--;
    return part;
}

static bool take_spelling(wk_target *target, const wk_name *key, const wk_name *value)
{
    static const char *const units[] = {"s", "ms", "us", "ns"};

    if (target->spelled)
        return false;
    target->spelled = true;
    for (uint8_t i = 0; i < 4; i++)
        if (text_is(key, "epoch") && text_is(value, units[i]))
            target->spelling.epoch = i + 1;
    target->spelling.decimal_comma = text_is(key, "decimal") && text_is(value, "comma");
    target->spelling.thousands = text_is(key, "thousands") && text_is(value, "comma");
    if (!text_is(key, "format"))
        return true;
    target->spelling.date_format = target->format = strndup(value->text, value->length);
    return target->format && wk_date_format_is_valid(target->format);
}

/* A digit or a mark in it would take a part of the number along. */
static bool take_unit(wk_spelling *spelling, const wk_name *value)
{
    if (value->length == 0 || value->length >= sizeof spelling->unit)
        return false;
    memcpy(spelling->unit, value->text, value->length);
    spelling->unit[value->length] = '\0';
    return !strpbrk(spelling->unit, "0123456789.+-");
}

/* Integers have no decimal mark, but the same spellings separate their thousands. */
static bool spelling_fits(const wk_spelling *spelling, st_type type)
{
    return wk_spelling_applies(spelling, st_type_is_number(type) ? ST_FLOAT64 : type);
}

const char *wk_heading_style(wk_heading heading, st_type type, wk_target *target)
{
    if (heading.malformed)
        return "has something after its type that is not understood";
    if (heading.array && !st_type_has_items(type))
        return "is an array, but its property is not a list or vector";
    target->style.separator = heading.array ? ';' : 0;
    target->is_typed = wk_heading_type(&heading, &(st_type){0});
    while (heading.options.length > 0) {
        wk_name key = take_until(&heading.options, ':'), value = take_until(&heading.options, ',');
        if (text_is_caseless(&key, "timezone"))
            target->style.zone = st_parse_zone(value.text, value.length);
        else if (text_is(&key, "empty") && text_is(&value, "null"))
            target->empty_is_null = true;
        else if (text_is(&key, "separator") && heading.array && value.length == 1 && value.text[0] > ' ')
            target->style.separator = value.text[0];
        else if (text_is(&key, "null") && text_is(&value, "words") && type == ST_STRING)
            target->null_words = target->spelled = true;
        else if (text_is(&key, "format") || text_is(&key, "epoch") || text_is(&key, "decimal") ||
                 text_is(&key, "thousands")) {
            if (!take_spelling(target, &key, &value) || !spelling_fits(&target->spelling, type))
                return "has a format, epoch or decimal option that is invalid or does not fit its type";
        } else if (text_is(&key, "unit")) {
            if (!take_unit(&target->spelling, &value))
                return "has a unit that is empty, has over 7 bytes, or has a digit, a point or a sign";
        } else if (text_is_caseless(&key, "crs") || text_is_caseless(&key, "srid")) { /* see take_style */
            return "has a crs that is unknown, has other options beside it, or is for a property that is not text";
        } else if (!text_is_caseless(&key, "label") && !text_is_caseless(&key, "id-type")) /* the schema has both */
            return "has an option other than timezone, format, epoch, decimal, thousands, unit, null, separator, "
                   "label, id-type and empty:null";
    }
    if (target->spelling.unit[0] && !target->spelling.decimal_comma && !target->spelling.thousands)
        return "has a unit, which needs the option thousands:comma or decimal:comma";
    if (target->style.zone && type != ST_TIMESTAMP && type != ST_LIST_OF(ST_TIMESTAMP))
        return "has a time zone, but is not a timestamp property";
    return NULL;
}

/* The system that options such as {crs:WGS-84} name, if they say nothing else; NULL. */
static const st_crs *find_crs(wk_name options)
{
    st_point_fields fields = {0};
    st_point origin;

    if (options.length == 0 || st_point_parse_fields(options.text, options.length, &fields))
        return NULL;
    for (st_point_field field = ST_POINT_X; field < ST_POINT_SRID; field++)
        if (fields.given[field])
            return NULL;
    fields.given[ST_POINT_X] = fields.given[ST_POINT_Y] = true;
    if (!st_point_from_fields(&fields, &origin))
        return origin.crs;
    fields.given[ST_POINT_Z] = true;
    return st_point_from_fields(&fields, &origin) ? NULL : origin.crs;
}

/* What a heading says about the values of a column that is loaded. */
static void take_style(resolver *r, uint32_t field, const wk_name *whole)
{
    wk_target *target = &r->mapping->targets[field];
    uint32_t ends = r->type->edge ? 2 : 0;
    st_type type = target->kind == WK_TARGET_COLUMN && target->column >= ends
                       ? r->type->properties[target->column - ends].type
                       : ST_STRUCT;

    wk_heading heading = wk_heading_split(whole->text, whole->length);
    if (type == ST_STRING || type == ST_LIST_OF(ST_STRING))
        target->crs = find_crs(heading.options);
    if (target->crs) {
        heading.options.length = 0;
        target->spelled = true; /* which keeps it off the quick path */
    }
    const char *fault = wk_heading_style(heading, type, target);
    if (fault)
        refuse(r, field, fault, whole);
}

/* `x:ID`: the property x, else the key. */
static void take_id(resolver *r, uint32_t field, const wk_name *name, const wk_name *whole)
{
    uint32_t property = find_property(r->type, name);

    if (r->type->edge)
        refuse(r, field, "gives an id to an edge", whole);
    else if (r->type->key_count == 0) {
        if (property != UNFILLED)
            take_column(r, field, property, whole);
        name_row(r, field, whole);
    } else if (property != UNFILLED)
        take_column(r, field, property, whole);
    else if (r->type->key_count == 1)
        take_column(r, field, r->type->key[0], whole);
    else
        refuse(r, field, "refers to a composite key", whole);
}

static void take_typed(resolver *r, uint32_t field, const wk_name *whole)
{
    wk_heading heading = wk_heading_split(whole->text, whole->length);
    wk_name name = heading.name, word = heading.word;
    st_type type; /* only checked: the schema decides */
    wk_target *target = &r->mapping->targets[field];
    if (text_is_caseless(&word, "IGNORE"))
        target->kind = WK_TARGET_IGNORE;
    else if (text_is_caseless(&word, "LABEL") || text_is_caseless(&word, "TYPE"))
        target->kind = WK_TARGET_LABEL;
    else if (text_is_caseless(&word, "ID"))
        take_id(r, field, &name, whole);
    else if (text_is_caseless(&word, "START_ID") || text_is_caseless(&word, "END_ID")) {
        if (r->type->edge)
            take_column(r, field, text_is_caseless(&word, "END_ID"), whole);
        else
            refuse(r, field, "gives an endpoint to a node", whole);
    } else if (text_is_caseless(&word, "point"))
        refuse(r, field, "has points, which need `load` and an open graph; NAME:string keeps their text", whole);
    else if (!wk_heading_type(&heading, &type))
        refuse(r, field, "has an unknown type", whole);
    else if (name.length == 0)
        refuse(r, field, "has a type and no name", whole);
    else if (!take_plain(r, field, &name))
        target->kind = WK_TARGET_NAMELESS; /* the mark of a name not known yet: see resolve_rest */
}

static void unknown(resolver *r, uint32_t field, const wk_name *name)
{
    st_nearest nearest;
    char copy[256];
    char shown[WK_SHOWN_ROOM];

    r->fault->column = field;
    wk_fault_set(r->fault, SLUICE_INPUT_SYNTAX, "column %s: type %s has no such property",
                 wk_shown(name->text, name->length, shown), r->type->name);
    if (name->length >= sizeof copy)
        return;
    memcpy(copy, name->text, name->length);
    copy[name->length] = '\0';
    st_nearest_begin(&nearest, copy);
    for (uint32_t i = 0; i < r->type->property_count; i++)
        st_nearest_offer(&nearest, r->type->properties[i].name);
    if (r->type->edge) {
        st_nearest_offer(&nearest, "from");
        st_nearest_offer(&nearest, "to");
    }
    if (nearest.best)
        (void)snprintf(r->fault->hint, sizeof r->fault->hint,
                       "did you mean \"%s\"? (--evolve adds it, --ignore-unknown skips it)", nearest.best);
    else
        (void)snprintf(r->fault->hint, sizeof r->fault->hint,
                       "--evolve adds such columns, --ignore-unknown skips them");
}

/* Is there no name of an end, neither taken as one nor a synonym? Then the unknown columns are most likely the ends. */
static bool lacks_ends(const resolver *r, const wk_name *names, uint32_t count)
{
    static const char *const words[] = {"src", "source", "dst", "target"};
    bool any = !r->type->edge;

    for (unsigned end = 0; end < 2 && !any; end++) {
        any |= r->filled_by[end] != UNFILLED;
        for (uint32_t m = 0; m < ST_KEY_MEMBERS_MAX; m++)
            any |= r->ends[end][m] != UNFILLED;
    }
    for (uint32_t i = 0; i < count && !any; i++)
        for (size_t w = 0; w < sizeof words / sizeof *words; w++)
            any |= text_is(&names[i], words[w]);
    return !any;
}

static size_t find_colon(const wk_name *name)
{
    const char *found = name->length ? memchr(name->text, ':', name->length) : NULL;
    return found ? (size_t)(found - name->text) : name->length;
}

static bool has_unknown_word(const wk_name *whole)
{
    static const char *const words[] = {"ID", "START_ID", "END_ID", "LABEL", "TYPE", "IGNORE"};
    wk_heading heading = wk_heading_split(whole->text, whole->length);
    st_type type;
    bool known = !heading.typed || !heading.name.length || wk_heading_type(&heading, &type);

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        known |= text_is_caseless(&heading.word, words[i]);
    return !known;
}

/* Its colon is part of a name, as in "Unnamed: 0". */
static bool is_foreign(const resolver *r, const wk_name *whole)
{
    return has_unknown_word(whole) && find_property(r->type, &(wk_name){whole->text, find_colon(whole)}) == UNFILLED;
}

/* Takes the only property or endpoint that has this name in another spelling, unless a column has its exact name. */
static bool take_loosely(resolver *r, uint32_t field, const wk_name *name)
{
    static const char *const words[] = {"from", "to", "src", "dst", "source", "target"};
    uint32_t ends = r->type->edge ? 2 : 0, column = 0, matches = 0;

    for (uint32_t i = 0; i < 3 * ends + r->type->property_count; i++)
        if (wk_is_loosely(name, i < 3 * ends ? words[i] : r->type->properties[i - 3 * ends].name)) {
            column = i < 3 * ends ? i % 2 : i - 2 * ends;
            matches++;
        }
    if (matches != 1 || (column >= ends && st_property_is_hidden(&r->type->properties[column - ends])))
        return false;
    if (r->filled_by[column] != UNFILLED && !r->mapping->targets[r->filled_by[column]].is_respelled)
        return false;
    take_column(r, field, column, name);
    r->mapping->loose = r->mapping->targets[field].is_respelled = true;
    return true;
}

static void skip_unknown(resolver *r, uint32_t field)
{
    wk_target *target = &r->mapping->targets[field];

    target->kind = WK_TARGET_IGNORE;
    target->unknown = true;
    r->mapping->unknown = (r->mapping->unknown * 31 + pf_xxh64_of(target->name, strlen(target->name))) | 1;
}

/* An import names the property of an empty heading by its position, as in column1. A last one may be only a last delimiter. */
static bool take_unnamed(resolver *r, uint32_t field, const wk_name *names, uint32_t count)
{
    char text[32];

    if (!r->was_imported || names[field].length > 0 || field + 1 == count)
        return false;
    (void)snprintf(text, sizeof text, "column%u", field + 1);
    for (uint32_t i = 0; i < count; i++)
        if (text_is(&names[i], text))
            return false;
    const uint32_t property = find_property(r->type, &(wk_name){text, strlen(text)});
    if (property != UNFILLED)
        take_column(r, field, property + (r->type->edge ? 2 : 0), &names[field]);
    return property != UNFILLED;
}

/* First all names that stand for one thing only; a second pass then may see in `src` the end of an edge. */
static void resolve(resolver *r, const wk_name *names, uint32_t count, bool ignore_unknown)
{
    for (uint32_t i = 0; i < count && !r->fault->present; i++) {
        size_t colon = find_colon(&names[i]);
        wk_target *target = &r->mapping->targets[i];
        if (take_unnamed(r, i, names, count) || (has_unknown_word(&names[i]) && take_loosely(r, i, &names[i])))
            continue;
        if (ignore_unknown && (names[i].length == 0 || is_foreign(r, &names[i])))
            skip_unknown(r, i);
        else if (names[i].length == 0)
            target->kind = WK_TARGET_NAMELESS;
        else if (colon < names[i].length)
            take_typed(r, i, &names[i]);
        else if (!take_plain(r, i, &names[i]))
            target->kind = WK_TARGET_NAMELESS;
    }
    for (uint32_t i = 0; i < count && !r->fault->present; i++) {
        wk_name name = {names[i].text, find_colon(&names[i])};
        if (r->mapping->targets[i].kind != WK_TARGET_NAMELESS || names[i].length == 0)
            continue;
        r->mapping->targets[i].kind = WK_TARGET_IGNORE;
        if (take_synonym(r, i, &name) || take_loosely(r, i, &name))
            continue;
        if (ignore_unknown) {
            skip_unknown(r, i);
            continue;
        }
        unknown(r, i, &name);
        if (lacks_ends(r, names, count))
            wk_hint(r->fault,
                    "an edge file needs columns from and to (or src and dst, source and target): rename %s, or use "
                    "`import`",
                    count == 2 ? "the two columns" : "its endpoint columns");
    }
}

/* Ends that are load-local names: their texts are not read as keys. */
static void name_ends(resolver *r, unsigned allow)
{
    for (uint32_t i = 0; i < r->mapping->field_count; i++) {
        wk_target *target = &r->mapping->targets[i];
        if (!r->type->edge || target->kind != WK_TARGET_COLUMN || target->column > 1 ||
            (allow & (target->column == 0 ? WK_MAP_NAMED_FROM : WK_MAP_NAMED_TO)) == 0)
            continue;
        target->kind = WK_TARGET_IGNORE;
        target->names = target->column == 0 ? WK_NAMES_FROM : WK_NAMES_TO;
    }
}

static void check_repeated(resolver *r, const wk_name *names, uint32_t count)
{
    /* Columns that are left out are never taken, but one named twice is a fault all the same. */
    for (uint32_t i = 0; i < count && count <= 4096 && !r->fault->present; i++)
        for (uint32_t j = 0; j < i && r->mapping->targets[i].kind == WK_TARGET_IGNORE; j++)
            if (names[i].length && find_colon(&names[i]) == names[i].length && names[i].length == names[j].length &&
                memcmp(names[i].text, names[j].text, names[i].length) == 0)
                refuse(r, i, "is named twice", &names[i]);
}

static void missing(resolver *r, const char *name, const char *member)
{
    r->fault->column = r->mapping->field_count;
    wk_fault_set(r->fault, SLUICE_INPUT_SYNTAX, "column \"%s%s%s\" of type %s is missing", name, member ? "." : "",
                 member ? member : "", r->type->name);
    if (r->mapping->field_count > 0 && r->type->edge && (strcmp(name, "from") == 0 || strcmp(name, "to") == 0))
        wk_hint(r->fault,
                "endpoints belong in columns from and to, or src and dst, source and target, :START_ID and :END_ID");
    else if (member || st_type_key_has(r->type, (uint32_t)st_type_find_property(r->type, name)))
        wk_hint(r->fault, "add the column, or give the property a default in the schema");
    else if (r->syncs)
        wk_hint(r->fault, "add the column; or add --evolve, with --keep %.60s or with --allow values-removed", name);
    else
        wk_hint(r->fault, "add the column, or give the property a default in the schema; --evolve allows nulls in it");
}

static void check_ends(resolver *r)
{
    static const char *const words[2] = {"from", "to"};

    for (unsigned end = 0; end < 2 && !r->fault->present; end++) {
        const st_type_def *type = end_type(r, end);
        uint32_t given = 0;
        if (r->filled_by[end] != UNFILLED)
            continue;
        for (uint32_t m = 0; m < type->key_count; m++)
            given += r->ends[end][m] != UNFILLED;
        for (uint32_t m = 0; m < type->key_count && !r->fault->present; m++)
            if (given > 0 && r->ends[end][m] == UNFILLED)
                missing(r, words[end], type->properties[type->key[m]].name);
        if (given == 0)
            missing(r, words[end], NULL);
        r->mapping->present[end] = true;
    }
}

static bool is_of_key(const st_type_def *type, uint32_t property)
{
    for (uint32_t i = 0; i < type->key_count; i++)
        if (type->key[i] == property)
            return true;
    return false;
}

const wk_partition *wk_partition_find(const wk_partition *list, const char *name)
{
    const wk_partition *found = NULL;

    for (; list; list = list->next)
        found = strcmp(list->name, name) == 0 ? list : found;
    return found;
}

static sluice_status take_partitions(resolver *r, const wk_partition *list, sluice_error *err)
{
    const uint32_t first = r->type->edge ? 2 : 0;

    PF_TRY(PF_NEW(r->mapping->partitions, r->column_count, err));
    for (uint32_t i = first; i < r->column_count; i++)
        if (r->filled_by[i] == UNFILLED) {
            r->mapping->partitions[i] = wk_partition_find(list, r->type->properties[i - first].name);
            r->mapping->present[i] = r->mapping->partitions[i] != NULL;
        }
    return SLUICE_OK;
}

static void check_missing(resolver *r, unsigned allow)
{
    const bool partial = allow & WK_MAP_PARTIAL;
    uint32_t first = r->type->edge ? 2 : 0;

    if (r->type->edge)
        check_ends(r);
    for (uint32_t i = 0; i < r->column_count && !r->fault->present; i++) {
        if (r->filled_by[i] != UNFILLED)
            r->mapping->present[i] = true;
        if (i < first || r->mapping->present[i])
            continue;
        const st_property *property = &r->type->properties[i - first];
        if (!(allow & (WK_MAP_PARTIAL | WK_MAP_KEY)) &&
            strcmp(property->name, ST_PROPERTY_ID) == 0) /* it is generated */
            continue;
        if (!property->nullable && !property->default_value.present && (!partial || is_of_key(r->type, i - first)))
            missing(r, property->name, NULL);
    }
}

static sluice_status copy_names(wk_mapping *mapping, const wk_name *names, uint32_t count, sluice_error *err)
{
    for (uint32_t i = 0; i < count; i++) {
        mapping->targets[i].name = strndup(names[i].length ? names[i].text : "", names[i].length);
        if (mapping->targets[i].name == NULL)
            return pf_fail_memory(err);
    }
    return SLUICE_OK;
}

static bool is_direct(const wk_mapping *mapping, uint32_t columns)
{
    uint32_t filled = 0;

    for (uint32_t i = 0; i < mapping->field_count; i++) {
        if (mapping->targets[i].names != WK_NAMES_NOTHING)
            return false;
        filled += mapping->targets[i].kind == WK_TARGET_COLUMN;
    }
    return filled == columns;
}

sluice_status wk_mapping_make(const st_schema *schema, const st_type_def *type, const wk_name *names, uint32_t count,
                              const wk_partition *partitions, unsigned allow, wk_mapping *ret_mapping,
                              wk_fault *ret_fault, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    resolver r = {.schema = schema, .type = type, .mapping = ret_mapping, .fault = ret_fault, .local_id = UNFILLED};

    r.syncs = allow & WK_MAP_SYNC;
    r.was_imported = allow & WK_MAP_IMPORTED;
    r.column_count = type->property_count + (type->edge ? 2 : 0);
    memset(r.ends, 0xff, sizeof r.ends);
    memset(ret_mapping, 0, sizeof *ret_mapping);
    ret_fault->present = false;
    ret_mapping->field_count = count;
    ret_mapping->targets = calloc(count + 1, sizeof *ret_mapping->targets);
    ret_mapping->present = calloc(r.column_count + 1, sizeof *ret_mapping->present);
    r.filled_by = malloc((r.column_count + 1) * sizeof *r.filled_by);
    if (ret_mapping->targets == NULL || ret_mapping->present == NULL || r.filled_by == NULL) {
        status = pf_fail_memory(err);
        goto done;
    }
    memset(r.filled_by, 0xff, (r.column_count + 1) * sizeof *r.filled_by);
    PF_GOTO(status, done, copy_names(ret_mapping, names, count, err));
    resolve(&r, names, count, (allow & WK_MAP_UNKNOWN) != 0);
    for (uint32_t i = 0; i < count && !ret_fault->present; i++)
        if (ret_mapping->targets[i].kind != WK_TARGET_IGNORE)
            take_style(&r, i, &names[i]);
    check_repeated(&r, names, count);
    name_ends(&r, allow);
    if (partitions)
        PF_GOTO(status, done, take_partitions(&r, partitions, err));
    if (!ret_fault->present)
        check_missing(&r, allow);
    ret_mapping->direct = is_direct(ret_mapping, r.column_count);
done:
    free(r.filled_by);
    if (status != SLUICE_OK || ret_fault->present)
        wk_mapping_free(ret_mapping);
    return status;
}

void wk_mapping_free(wk_mapping *mapping)
{
    for (uint32_t i = 0; mapping->targets && i < mapping->field_count; i++) {
        free(mapping->targets[i].name);
        free(mapping->targets[i].format);
    }
    free(mapping->targets);
    free(mapping->present);
    free(mapping->partitions);
    memset(mapping, 0, sizeof *mapping);
}

/* Copies the names behind each other into `storage`, then points into it (it does not move any more). */
static sluice_status keep_names(const char *const *texts, const size_t *lengths, uint32_t count, pf_buffer *storage,
                                wk_name **ret_names, sluice_error *err)
{
    wk_name *names = calloc(count + 1, sizeof *names);
    size_t at = storage->length;

    if (names == NULL)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++) {
        sluice_status status = pf_buffer_append(storage, texts[i], lengths[i], err);
        if (status != SLUICE_OK) {
            free(names);
            return status;
        }
    }
    const char *kept = storage->data ? (const char *)storage->data : ""; /* all of them may be empty */
    for (uint32_t i = 0; i < count; i++) {
        names[i] = (wk_name){kept + at, lengths[i]};
        at += lengths[i];
    }
    *ret_names = names;
    return SLUICE_OK;
}

static void check_fields(const wk_lexer *lexer, wk_record *record, const char **texts, size_t *lengths, wk_fault *fault)
{
    for (uint32_t i = 0; i < record->kept && !fault->present; i++) {
        unsigned flags = record->fields[i].flags;
        fault->column = i;
        if (flags & WK_FIELD_JUNK) {
            wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "header, column %u: text after a closing quote", i + 1);
            wk_hint_quote((const char *)record->text + record->fields[i].start, record->fields[i].length,
                          lexer->has_escape, fault);
        } else if (flags & WK_FIELD_BARE_CR) {
            wk_fault_set(fault, SLUICE_INPUT_SYNTAX,
                         "header, column %u: a carriage return without a line feed, outside quotes", i + 1);
            wk_hint_line_end(fault);
        }
        texts[i] = wk_csv_text(lexer, record, i, &lengths[i]);
        if (!fault->present && memchr(texts[i], 0, lengths[i]) != NULL) {
            wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "header, column %u: a NUL byte", i + 1);
            wk_hint(fault, "if this is UTF-16 without a byte order mark, add --encoding utf-16le");
        }
    }
}

/* What is wrong with the first record as a whole. */
static void check_record(const wk_record *record, uint64_t *ret_line, wk_fault *fault)
{
    *ret_line = record ? record->line : 1;
    if (record == NULL) {
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "the file is empty: there is no header");
        wk_hint(fault, "omit this input, or add a header row");
    } else if (record->unclosed) {
        *ret_line = record->open_line;
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "a quote opens here and is never closed");
        wk_hint(fault, WK_HINT_UNCLOSED);
    } else if (record->count > WK_FIELDS_MAX)
        wk_fault_set(fault, SLUICE_RESOURCE_LIMIT, "the header has more than %u columns", WK_FIELDS_MAX);
}

static sluice_status read_record(wk_csv *csv, wk_record **ret_record, uint64_t *ret_line, wk_fault *fault,
                                 sluice_error *err)
{
    sluice_error error;
    uint64_t number;
    sluice_status status = wk_csv_next(csv, ret_record, &error);

    if (status == SLUICE_RESOURCE_LIMIT) {
        wk_csv_place(csv, &number, ret_line);
        wk_fault_set(fault, SLUICE_RESOURCE_LIMIT, "the header is longer than the limit of %llu bytes",
                     (unsigned long long)HEADER_MAX);
        return SLUICE_OK;
    }
    if (status != SLUICE_OK) {
        if (err)
            *err = error;
        return status;
    }
    check_record(*ret_record, ret_line, fault);
    return SLUICE_OK;
}

sluice_status wk_header_read(const wk_lexer *lexer, const wk_source *source, uint64_t offset, pf_buffer *storage,
                             wk_name **ret_names, uint32_t *ret_count, uint64_t *ret_line, wk_fault *ret_fault,
                             sluice_error *err)
{
    wk_csv_start start = {
        .offset = offset, .line = 1, .piece = 1024, .fields = WK_FIELDS_MAX, .record_max = HEADER_MAX};
    wk_csv *csv = NULL;
    wk_record *record = NULL;
    const char **texts = NULL;
    size_t *lengths = NULL;
    sluice_status status;

    *ret_names = NULL;
    *ret_count = 0;
    ret_fault->present = false;
    ret_fault->column = 0;
    PF_TRY(wk_csv_open(lexer, source, &start, &csv, err));
    PF_GOTO(status, done, read_record(csv, &record, ret_line, ret_fault, err));
    if (record == NULL || ret_fault->present)
        goto done;
    texts = calloc(record->kept, sizeof(const char *));
    lengths = calloc(record->kept, sizeof *lengths);
    if (texts == NULL || lengths == NULL) {
        status = pf_fail_memory(err);
        goto done;
    }
    check_fields(lexer, record, texts, lengths, ret_fault);
    if (ret_fault->present)
        goto done;
    *ret_count = record->kept;
    status = keep_names(texts, lengths, record->kept, storage, ret_names, err);
done:
    free(texts);
    free(lengths);
    wk_csv_close(csv);
    return status;
}

/* The type's own order: ends (each as one column), then properties. */
static sluice_status own_order(const st_type_def *type, pf_buffer *storage, wk_name **ret_names, uint32_t *ret_count,
                               sluice_error *err)
{
    uint32_t ends = type->edge ? 2 : 0, count = type->property_count + ends;
    const char **texts = calloc(count + 1, sizeof(const char *));
    size_t *lengths = calloc(count + 1, sizeof *lengths);
    sluice_status status;

    if (texts == NULL || lengths == NULL) {
        status = pf_fail_memory(err);
        goto done;
    }
    for (uint32_t i = 0; i < count; i++) {
        texts[i] = i < ends ? (i == 0 ? "from" : "to") : type->properties[i - ends].name;
        lengths[i] = strlen(texts[i]);
    }
    *ret_count = count;
    status = keep_names(texts, lengths, count, storage, ret_names, err);
done:
    free(texts);
    free(lengths);
    return status;
}

sluice_status wk_columns_given(const st_type_def *type, const char *columns, pf_buffer *storage, wk_name **ret_names,
                               uint32_t *ret_count, sluice_error *err)
{
    wk_dialect commas = {.delimiter = ',', .quote = '"'};
    wk_lexer lexer;
    wk_fault fault = {0};
    uint64_t line = 0;

    PF_ALWAYS(type || columns);
    if (columns == NULL)
        return own_order(type, storage, ret_names, ret_count, err);
    wk_memory_source memory = {columns, strlen(columns)};
    wk_source source = wk_source_of_memory(&memory);
    wk_lexer_make(&lexer, &commas);
    PF_TRY(wk_header_read(&lexer, &source, 0, storage, ret_names, ret_count, &line, &fault, err));
    if (fault.present)
        return pf_fail_private(err, SLUICE_USAGE, "--columns is malformed", "--columns: %s", fault.text);
    return SLUICE_OK;
}
