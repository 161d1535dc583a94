/*
 * Column headings (header.h): the matching of their names, and the parts, type words and id spaces of neo4j-admin's style.
 */
#include "store/format/utf8.h"
#include "worker/ingest/header.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/padding.h"

/* ---- names ---- */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* An import gives a property `_` for each of these, which no name of a schema may have. */
static char as_stored(char c)
{
    if (c == '/' || c == '\\' || c == '=' || c == ':')
        return '_';
    return c;
}

static bool is_separator(char c)
{
    return c == ' ' || c == '-' || as_stored(c) == '_';
}

/* The position after the separators at `at`, if they stand between two words. Otherwise `at`. */
static size_t skip_separators(wk_name name, size_t at)
{
    size_t end = at;

    while (end < name.length && is_separator(name.text[end]))
        end++;
    if (at == 0 || end == name.length || is_separator(name.text[at - 1]))
        return at;
    return is_digit(name.text[at - 1]) || is_digit(name.text[end]) ? at : end;
}

bool wk_is_loosely(const wk_name *name, const char *word)
{
    const wk_name a = wk_strip_padding(*name), b = wk_strip_padding((wk_name){word, strlen(word)});
    size_t i = 0, k = 0;

    if (a.length == 1 && b.length == 1)
        return a.text[0] == b.text[0];
    while (i < a.length && k < b.length &&
           st_ascii_is((char[]){as_stored(a.text[i])}, 1, (char[]){as_stored(b.text[k]), '\0'})) {
        i = skip_separators(a, i + 1);
        k = skip_separators(b, k + 1);
    }
    return i == a.length && k == b.length;
}

/* ---- parts ---- */

/* Takes what `brackets` enclose off the front of *rest. */
static bool take_enclosed(wk_name *rest, const char brackets[2], wk_name *ret_inside)
{
    const char *close =
        rest->length && rest->text[0] == brackets[0] ? memchr(rest->text, brackets[1], rest->length) : NULL;
    if (!close)
        return false;
    *ret_inside = (wk_name){rest->text + 1, (size_t)(close - rest->text - 1)};
    *rest = (wk_name){close + 1, rest->length - ret_inside->length - 2};
    return true;
}

wk_heading wk_heading_split(const char *text, size_t length)
{
    const char *colon = length ? memchr(text, ':', length) : NULL;
    if (!colon)
        return (wk_heading){.name = {text, length}};

    wk_heading heading = {.name = {text, (size_t)(colon - text)}, .word = {colon + 1, 0}, .typed = true};
    wk_name rest = {colon + 1, length - heading.name.length - 1}, inside = {0};
    const char *stops = memmem(rest.text, rest.length, "decimal(", 8) ? "[{" : "[{(";
    for (; rest.length && !strchr(stops, *rest.text); rest.text++, rest.length--)
        heading.word.length++;
    (void)take_enclosed(&rest, "{}", &heading.options); /* they may come first or last */
    heading.array = take_enclosed(&rest, "[]", &inside);
    (void)take_enclosed(&rest, "()", &heading.space);
    heading.array = heading.array || take_enclosed(&rest, "[]", &inside); /* Neptune: String(set)[] */
    if (!heading.options.text)
        (void)take_enclosed(&rest, "{}", &heading.options);
    while (rest.length && rest.text[rest.length - 1] == ' ')
        rest.length--;
    heading.malformed = rest.length > 0 || inside.length > 0;
    return heading;
}

static bool has_word(const wk_heading *heading, const char *word)
{
    return st_ascii_is(heading->word.text, heading->word.length, word);
}

bool wk_heading_type(const wk_heading *heading, st_type *ret_type)
{
    static const struct {
        const char *word;
        st_type type;
    } words[] = {{"int", ST_INT64},          {"long", ST_INT64},
                 {"short", ST_INT64},        {"byte", ST_INT64},
                 {"float", ST_FLOAT64},      {"double", ST_FLOAT64},
                 {"boolean", ST_BOOL},       {"char", ST_STRING},
                 {"string", ST_STRING},      {"date", ST_DATE},
                 {"time", ST_STRING},        {"localtime", ST_STRING},
                 {"datetime", ST_TIMESTAMP}, {"localdatetime", ST_TIMESTAMP}};
    char copy[ST_TYPE_TEXT] = "";

    if (heading->word.length == 0 || heading->word.length >= sizeof copy)
        return false;
    for (size_t i = 0; i < heading->word.length; i++) { /* Kuzu writes INT64 */
        char c = heading->word.text[i];
        copy[i] = (char)(c >= 'A' && c <= 'Z' ? c + 32 : c);
    }
    bool known = st_type_parse(copy, ret_type);
    for (size_t i = 0; i < sizeof words / sizeof *words && !known; i++) {
        known = has_word(heading, words[i].word);
        *ret_type = words[i].type;
    }
    if (!known || (heading->array && st_type_is_nested(*ret_type)))
        return false;
    if (heading->array)
        *ret_type = ST_LIST_OF(*ret_type);
    return true;
}

/* ---- id spaces ---- */

static bool same_name(wk_name a, wk_name b)
{
    return a.length == b.length && (a.length == 0 || memcmp(a.text, b.text, a.length) == 0);
}

/* The column with this word, and its id space; NULL when there is none. */
static const wk_target *find_column(const wk_mapping *mapping, const char *word, wk_name *ret_space)
{
    for (uint32_t i = 0; i < mapping->field_count; i++) {
        wk_heading heading = wk_heading_split(mapping->targets[i].name, strlen(mapping->targets[i].name));
        *ret_space = heading.space;
        if (has_word(&heading, word))
            return &mapping->targets[i];
    }
    return NULL;
}

/* A space belongs to the types whose inputs declare it, and to the type of its name. */
static void check_space(const st_schema *schema, const st_type_def *node, const wk_target *endpoint, wk_name space,
                        const wk_mapped *inputs, uint32_t count, wk_fault *fault)
{
    const st_type_def *owner = NULL;

    for (uint32_t i = 0; i < schema->type_count && !schema->types[i].edge; i++)
        if (same_name(space, (wk_name){schema->types[i].name, strlen(schema->types[i].name)}))
            owner = &schema->types[i];
    for (uint32_t i = 0; i < count; i++) {
        wk_name declared;
        const wk_target *id = inputs[i].type->edge ? NULL : find_column(inputs[i].mapping, "ID", &declared);
        if (!id || !same_name(space, declared))
            continue;
        if (owner != node && space.length > 0)
            owner = inputs[i].type;
        if (inputs[i].type == node && node->key_count > 0 && !st_type_key_has(node, id->column)) {
            wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "column %s refers to %s, which is not the key of %s",
                         endpoint->name, id->name, node->name);
            wk_hint(fault, "edges refer to nodes by key: make that property the key, or put :ID on the key's column");
            return;
        }
    }
    if (owner && owner != node) {
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "column %s holds ids of %s, but this endpoint is of type %s",
                     endpoint->name, owner->name, node->name);
        wk_hint(fault, "load the file as an edge type with these endpoints; if the ids are right, name the space (%s)",
                node->name);
    }
}

void wk_mapping_check_spaces(const st_schema *schema, const st_type_def *type, const wk_mapping *mapping,
                             const wk_mapped *inputs, uint32_t count, wk_fault *fault)
{
    for (unsigned end = 0; type->edge && end < 2 && !fault->present; end++) {
        wk_name space;
        const wk_target *endpoint = find_column(mapping, end ? "END_ID" : "START_ID", &space);
        if (endpoint)
            check_space(schema, &schema->types[end ? type->to : type->from], endpoint, space, inputs, count, fault);
    }
}
