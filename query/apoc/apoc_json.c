/*
 * Reading JSON as APOC does. Beyond the standard it takes single quotes, names without quotes, comments, a backslash before
 * any character, NaN and Infinity. Strings and numbers are decoded by the strict reader.
 */
#include "query/apoc/apoc.h"
#include "query/value/convert.h"
#include <ctype.h>
#include <math.h>

typedef struct reader {
    qy_context *cx;
    const char *start, *at, *end;
} reader;

static sluice_status fail_syntax(const reader *r, const char *expected)
{
    return APOC_FAIL(r->cx, "invalid JSON at byte %zu: expected %s", (size_t)(r->at - r->start) + 1, expected);
}

static bool accept_text(reader *r, const char *text)
{
    const bool found = (size_t)(r->end - r->at) >= strlen(text) && memcmp(r->at, text, strlen(text)) == 0;
    r->at += found ? strlen(text) : 0;
    return found;
}

/* A comment that is not closed stays, and so is an error. */
static void skip_blanks(reader *r)
{
    for (;;) {
        while (r->at < r->end && isspace((unsigned char)*r->at))
            r->at++;
        const char *comment = r->at;
        const bool is_line = accept_text(r, "//");
        if (!is_line && !accept_text(r, "/*"))
            return;
        const char *closer = is_line ? "\n" : "*/";
        const char *close = memmem(r->at, (size_t)(r->end - r->at), closer, strlen(closer));
        r->at = close ? close + strlen(closer) : is_line ? r->end : comment;
        if (!close)
            return;
    }
}

static bool accept_mark(reader *r, const char *mark)
{
    skip_blanks(r);
    return accept_text(r, mark);
}

static sluice_status decode_strictly(const reader *r, const char *text, size_t length, qy_value *ret)
{
    const sluice_status status = qy_from_json(r->cx, text, length, QY_JSON_PLAIN, ret);
    if (status != SLUICE_INPUT_SYNTAX)
        return status;
    pf_error_clear(r->cx->err);
    return fail_syntax(r, "a valid string, number, true, false or null");
}

static bool is_quote(const reader *r)
{
    return r->at < r->end && (*r->at == '"' || *r->at == '\'');
}

static sluice_status read_string(reader *r, qy_value *ret)
{
    const char *close = r->at + 1;
    size_t length = 0;
    char *strict;
    while (close < r->end && *close != *r->at)
        close += *close == '\\' && close + 1 < r->end ? 2 : 1;
    if (close == r->end)
        return fail_syntax(r, "a string with its closing quote");
    PF_TRY(PF_ARENA_NEW(r->cx->arena, strict, 2 * (size_t)(close - r->at), r->cx->err));
    strict[length++] = '"';
    for (const char *at = r->at + 1; at < close; at++) {
        const bool is_escaped = *at == '\\';
        at += is_escaped;
        if (*at == '"' || (is_escaped && *at && strchr("\\bfnrtu", *at)))
            strict[length++] = '\\';
        strict[length++] = *at;
    }
    strict[length++] = '"';
    PF_TRY(decode_strictly(r, strict, length, ret));
    r->at = close + 1;
    return SLUICE_OK;
}

static qy_value read_word(reader *r, const char *punctuation)
{
    const char *start = r->at;
    while (r->at < r->end &&
           (isalnum((unsigned char)*r->at) || *r->at & 0x80 || (*r->at && strchr(punctuation, *r->at))))
        r->at++;
    return qy_string(start, (size_t)(r->at - start));
}

static sluice_status read_scalar(reader *r, qy_value *ret)
{
    static const struct {
        const char *word;
        double value;
    } specials[] = {{"NaN", NAN}, {"Infinity", INFINITY}, {"+Infinity", INFINITY}, {"-Infinity", -INFINITY}};
    if (is_quote(r))
        return read_string(r, ret);
    const reader before = *r;
    const qy_value word = read_word(r, "+-.");
    for (size_t i = 0; i < sizeof specials / sizeof *specials; i++)
        if (qy_compare_text(word, qy_cstring(specials[i].word)) == 0) {
            *ret = qy_float(specials[i].value);
            return SLUICE_OK;
        }
    return decode_strictly(&before, word.text, word.length, ret);
}

static sluice_status read_name(reader *r, qy_value *ret)
{
    skip_blanks(r);
    if (is_quote(r))
        PF_TRY(read_string(r, ret));
    else if ((*ret = read_word(r, "_$@#*+-")).length == 0)
        return fail_syntax(r, "a name");
    return accept_mark(r, ":") ? SLUICE_OK : fail_syntax(r, "a colon");
}

static sluice_status read_value(reader *r, unsigned depth, qy_value *ret)
{
    const bool is_map = accept_mark(r, "{");
    const char *close = is_map ? "}" : "]";
    qy_values parts = {0};
    if (!is_map && !accept_text(r, "["))
        return read_scalar(r, ret);
    if (depth == QY_DEPTH_MAX)
        return fail_syntax(r, "less nesting");
    while (!accept_mark(r, close)) {
        qy_value part = qy_null();
        if (parts.count > 0 && !accept_text(r, ","))
            return fail_syntax(r, "a comma or a closing bracket");
        if (is_map) {
            PF_TRY(read_name(r, &part));
            PF_TRY(QY_PUSH(r->cx, &parts, part));
        }
        PF_TRY(read_value(r, depth + 1, &part));
        PF_TRY(QY_PUSH(r->cx, &parts, part));
    }
    return is_map ? qy_map(r->cx, (qy_entry *)parts.items, parts.count / 2, ret)
                  : qy_list(r->cx, parts.items, parts.count, ret);
}

/* ---- paths ---- */

typedef struct selection {
    qy_values values;
    bool is_list; /* the path has had a wildcard */
} selection;

static sluice_status refuse_path(const reader *r)
{
    return APOC_FAIL(r->cx, "a JSON path supports only .name, ['name'], [0], and [*] on a list; see its byte %zu",
                     (size_t)(r->at - r->start) + 1);
}

/* A name, a position, or null for the wildcard. */
static sluice_status read_step(reader *r, qy_value *ret)
{
    const bool has_point = accept_text(r, ".") || r->at == r->start;
    *ret = qy_null();
    if (!accept_text(r, "[")) {
        *ret = read_word(r, "_-$");
        return has_point && ret->length ? SLUICE_OK : refuse_path(r);
    }
    if (accept_text(r, "*]"))
        return SLUICE_OK;
    if (!is_quote(r) && !(r->at < r->end && (isdigit((unsigned char)*r->at) || *r->at == '-')))
        return refuse_path(r);
    PF_TRY(read_scalar(r, ret));
    return qy_has_kind(*ret, T(STRING) | T(INTEGER)) && accept_text(r, "]") ? SLUICE_OK : refuse_path(r);
}

/* A missing name gives null in the last step; anything else that is missing gives no value. */
static sluice_status take_step(const reader *r, qy_value step, selection *selected)
{
    qy_values next = {0};
    QY_EACH (value, selected->values) {
        const int64_t position = step.kind == QY_INTEGER ? step.integer + (step.integer < 0 ? value->length : 0) : -1;
        if (value->kind == QY_MAP && step.kind == QY_NULL) /* the order of its entries is lost */
            return refuse_path(r);
        if (value->kind == QY_MAP && step.kind == QY_STRING) {
            const qy_value *found = qy_map_find(*value, step);
            if (found || r->at == r->end)
                PF_TRY(QY_PUSH(r->cx, &next, found ? *found : qy_null()));
        }
        if (value->kind == QY_LIST && position >= 0 && position < value->length)
            PF_TRY(QY_PUSH(r->cx, &next, value->items[position]));
        for (size_t i = 0; value->kind == QY_LIST && step.kind == QY_NULL && i < value->length; i++)
            PF_TRY(QY_PUSH(r->cx, &next, value->items[i]));
    }
    *selected = (selection){next, selected->is_list || step.kind == QY_NULL};
    return qy_spend(r->cx->graph, 1 + next.count, r->cx->err);
}

static sluice_status follow_path(qy_context *cx, qy_value path, qy_value *value)
{
    reader r = {cx, path.text, path.text, path.text + path.length};
    selection selected = {0};
    PF_TRY(QY_PUSH(cx, &selected.values, *value));
    for (accept_text(&r, "$"); r.at < r.end;) {
        qy_value step;
        PF_TRY(read_step(&r, &step));
        PF_TRY(take_step(&r, step, &selected));
    }
    if (selected.is_list)
        return qy_list(cx, selected.values.items, selected.values.count, value);
    *value = selected.values.count ? selected.values.items[0] : qy_null();
    return SLUICE_OK;
}

static sluice_status from_json(const qy_call *call, qy_value *ret)
{
    const qy_value text = call->arguments[0];
    qy_context *cx = call->cx;
    if (text.length == 0)
        return SLUICE_OK;
    reader r = {cx, text.text, text.text, text.text + text.length};
    PF_TRY(qy_visit(cx->graph, text, cx->err));
    accept_text(&r, "\xEF\xBB\xBF"); /* a byte order mark */
    PF_TRY(read_value(&r, 0, ret));
    skip_blanks(&r);
    if (r.at < r.end)
        return fail_syntax(&r, "the end of the text");
    if (call->count > 1 && call->arguments[1].length)
        PF_TRY(follow_path(cx, call->arguments[1], ret));
    return qy_has_kind(*ret, call->function->result | T(NULL))
               ? SLUICE_OK
               : APOC_FAIL(cx, "%s() cannot return the %s in this JSON text", call->function->name,
                           qy_kind_name(ret->kind));
}

/* clang-format off */
const qy_apoc_function qy_apoc_json[] = {
    {{"apoc.convert.fromJsonMap", 1, 2, {T(STRING), T(STRING)}, T(MAP), from_json, QY_TAKES_NULL, 0, {"json", "path"},
      "Reads a JSON object, or the one at a path.", "apoc.convert.fromJsonMap('{\"a\": 1}')"}, NULL},
    {{"apoc.convert.fromJsonList", 1, 2, {T(STRING), T(STRING)}, T(LIST), from_json, QY_TAKES_NULL, 0, {"json", "path"},
      "Reads a JSON array, or the one at a path.", "apoc.convert.fromJsonList(\"[1, 'a']\")"}, NULL},
    {{"apoc.json.path", 1, 2, {T(STRING), T(STRING)}, QY_ANY, from_json, QY_TAKES_NULL, 0, {"json", "path"},
      "Reads the value at a path of names, positions and `[*]`.",
      "apoc.json.path('[{a: 1}, {a: 2}]', '$[*].a')"}, NULL},
    {{"apoc.convert.getJsonProperty", 2, 3, {T(NODE), T(STRING), T(STRING)}, QY_ANY, qy_body, 0, 0,
      {"node", "key", "path"}, "Reads a property as JSON.", "apoc.convert.getJsonProperty(ann, 'settings')"},
      "RETURN apoc.json.path($node[$key], $path)"},
    {{"apoc.convert.getJsonPropertyMap", 2, 3, {T(NODE), T(STRING), T(STRING)}, T(MAP), qy_body, 0, 0,
      {"node", "key", "path"}, "Reads a property as a JSON object.",
       "apoc.convert.getJsonPropertyMap(ann, 'settings')"},
      "RETURN apoc.convert.fromJsonMap($node[$key], $path)"},
    {.body = NULL},
};
/* clang-format on */
