#include "worker/ingest/hints.h"
#include "platform/files/path.h"
#include "platform/reason.h"
#include "worker/ingest/widen.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

void wk_hint(wk_fault *fault, const char *fmt, ...)
{
    va_list arguments;

    va_start(arguments, fmt);
    int length = vsnprintf(fault->hint, sizeof fault->hint, fmt, arguments);
    va_end(arguments);
    if (length < 0 || (size_t)length >= sizeof fault->hint)
        fault->hint[0] = '\0'; /* as pf_hint */
}

void wk_hint_type(st_type type, wk_fault *fault)
{
    if (st_type_hint(type))
        wk_hint(fault, "%s", st_type_hint(type));
}

bool wk_hint_spelling(const wk_spelling *spelling, bool in_heading, st_type type, const char *text, size_t length,
                      wk_fault *fault)
{
    const bool has_point = length > 0 && memchr(text, '.', length);
    const bool wants_comma = spelling->decimal_comma && st_type_is_number(type) && has_point;

    if (wk_may_be_rounded(spelling, type, text, length))
        wk_hint(fault, "a spreadsheet or another program may have rounded this number; export it again with all its "
                       "digits");
    else if (!wants_comma && !spelling->unit[0] && !wk_spelling_applies(spelling, type))
        return false;
    else if (in_heading)
        wk_hint(fault, "write it in the column's format, which its heading, --type or an earlier import has set; or "
                       "state another with --type");
    else if (st_type_is_number(type))
        wk_hint(fault, "%s", WK_HINT_DECIMAL_COMMA);
    else if (spelling->date_format)
        wk_hint(fault, "--date-format '%s' applies to this file: write it in that format, or change the flag",
                spelling->date_format);
    else
        return false;
    return true;
}

void wk_hint_wider(const wk_spelling *spelling, st_type type, bool is_key, const char *text, size_t length,
                   wk_fault *fault)
{
    st_converter scratch = {0};
    const st_type wider = wk_widened_type(spelling, type, text, length, &scratch);
    char own[sizeof fault->hint];

    st_converter_free(&scratch);
    if (wider == type || (is_key && wider != ST_INT64) /* as wk_loosen */ ||
        wk_may_be_rounded(spelling, type, text, length))
        return;
    memcpy(own, fault->hint, sizeof own);
    wk_hint(fault, "%s%s--evolve gives the property the type %s", own, own[0] ? "; " : "", st_type_name(wider));
}

static bool is_usual_placeholder(const char *text, size_t length)
{
    static const char *const words[] = {"NULL", "null", "Null", "\\N", "NA", "N/A", "#N/A",
                                        "n/a",  "None", "nil",  "NaN", "-",  "?"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strlen(words[i]) == length && memcmp(words[i], text, length) == 0)
            return true;
    return false;
}

void wk_hint_null(const char *text, size_t length, wk_fault *fault)
{
    if (is_usual_placeholder(text, length))
        wk_hint(fault, "if this means null, add: --null '%.*s'", (int)length, text);
}

static bool is_one_word(const char *text, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if ((text[i] | 0x20) < 'a' || (text[i] | 0x20) > 'z')
            return false;
    return length > 0 && length <= WK_SHOWN_MAX;
}

void wk_hint_placeholder(const char *text, size_t length, bool is_required, wk_fault *fault)
{
    char own[sizeof fault->hint];

    if (!is_one_word(text, length) && !is_usual_placeholder(text, length))
        return;
    memcpy(own, fault->hint, sizeof own);
    if (is_required)
        wk_hint(fault, "if this means null, add: --null '%.*s', with --evolve to allow nulls; otherwise %s",
                (int)length, text, own);
    else if (is_usual_placeholder(text, length))
        wk_hint_null(text, length, fault);
    else
        wk_hint(fault, "if this means null, add: --null '%.*s'; otherwise %s", (int)length, text, own);
}

/* The length of a path without .gz or .zst. */
static size_t unpacked_length(const char *path)
{
    const char *dot = strrchr(path, '.');

    return dot && (strcasecmp(dot, ".gz") == 0 || strcasecmp(dot, ".zst") == 0) ? (size_t)(dot - path) : strlen(path);
}

void wk_hint_namesakes(const char *path, const char *other, wk_fault *fault)
{
    const size_t length = unpacked_length(path);
    const char *name = pf_path_name(path), *extension = memrchr(name, '.', length - (size_t)(name - path));

    if (strcmp(path, other) == 0 || length != unpacked_length(other) || memcmp(path, other, length) != 0)
        return;
    wk_hint(fault, "if one of these files is a stale copy, remove it, or give a pattern that omits it, such as *%s",
            extension ? extension : name);
}

void wk_hint_quote(const char *text, size_t length, bool has_escape, wk_fault *fault)
{
    if (!has_escape && length > 0 && memmem(text, length, "\\\"", 2) != NULL)
        wk_hint(fault, "if this file escapes quotes with a backslash, add: --escape '\\'");
    else if (length > 0 && memmem(text, length, "\" \"", 3) != NULL)
        wk_hint(fault, "if spaces separate the fields, add --delimiter ' '; a quote inside quotes is written twice");
    else
        wk_hint(fault, "a quote inside quotes is written twice, as in \"say \"\"yes\"\"\"; if quotes are plain text, "
                       "use --quote ''");
}

void wk_hint_line_end(wk_fault *fault)
{
    wk_hint(fault, "lines end with LF or CR LF; convert the file first, for example: tr '\\r' '\\n'");
}

void wk_hint_count(uint64_t given, uint32_t wanted, wk_fault *fault)
{
    fault->reason = PF_REASON_BAD_ROW;
    if (given > wanted)
        wk_hint(fault,
                "put quotes around a value that contains the delimiter, or use --on-error skip to skip such rows");
    else
        wk_hint(fault, "a missing value still needs its delimiter, unless you add --short-rows; or use --on-error skip "
                       "to skip such rows");
}

/* One name that holds what often delimits names. */
static bool hint_at_delimiter(const wk_name *name, wk_fault *fault)
{
    static const char *const flags[] = {"';'", "tab", "'|'"};
    static const char marks[] = {';', '\t', '|'};
    int found = -1;

    for (int i = 0; i < 3; i++)
        if (name->length > 0 && memchr(name->text, marks[i], name->length) != NULL)
            found = found < 0 ? i : 3;
    if (found < 0 || found == 3)
        return false;
    wk_hint(fault, "if that is several columns, add: --delimiter %s", flags[found]);
    return true;
}

/* All columns of a type as --columns wants them; false when they have no room. */
static bool list_columns(const st_type_def *type, char *list, size_t room)
{
    size_t used = (size_t)snprintf(list, room, "%s", type->edge ? "from,to" : "");

    for (uint32_t i = 0; i < type->property_count && used < room; i++) {
        if (strpbrk(type->properties[i].name, ",' ") != NULL)
            return false;
        used += (size_t)snprintf(list + used, room - used, "%s%s", used ? "," : "", type->properties[i].name);
    }
    return used < room;
}

static bool is_word(const wk_name *name, const char *word)
{
    return name->length == strlen(word) && (name->length == 0 || memcmp(name->text, word, name->length) == 0);
}

/* Letters, digits, underscores, no digit first: what names of columns mostly are, and all values of a row seldom. */
static bool is_plain_name(const wk_name *name)
{
    bool plain = name->length > 0 && !(name->text[0] >= '0' && name->text[0] <= '9');

    for (size_t i = 0; i < name->length; i++) {
        char c = name->text[i];
        plain &= (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
    }
    return plain;
}

/* Is a name one of the type's heading? */
static bool is_known(const wk_name *name, const st_type_def *type)
{
    static const char *const ends[] = {"from", "to", "src", "dst", "source", "target"};
    bool known = name->length > 0 && memchr(name->text, ':', name->length) != NULL;

    for (uint32_t i = 0; i < type->property_count; i++)
        known |= is_word(name, type->properties[i].name);
    for (size_t i = 0; type->edge && i < sizeof ends / sizeof *ends; i++)
        known |= is_word(name, ends[i]);
    return known;
}

bool wk_is_sep_line(const wk_name *first)
{
    return (first->length == 4 || first->length == 5) && memcmp(first->text, "sep=", 4) == 0;
}

void wk_hint_sep_line(const wk_name *first, wk_fault *fault)
{
    static const char what[] = "the first line is Excel's delimiter declaration: remove it (tail -n +2)";

    if (first->length == 5 && (first->text[4] == ';' || first->text[4] == '|'))
        wk_hint(fault, "%s, and pass --delimiter '%c'", what, first->text[4]);
    else
        wk_hint(fault, "%s", what);
}

void wk_hint_heading(const wk_name *names, uint32_t count, const st_type_def *type, wk_fault *fault)
{
    char list[160];
    bool any_known = false, all_plain = true, from = false, to = false;
    uint32_t filled = 0;

    for (uint32_t i = 0; i < count; i++) {
        filled += names[i].length > 0;
        any_known |= is_known(&names[i], type);
        all_plain &= is_plain_name(&names[i]);
        from |= is_word(&names[i], "from");
        to |= is_word(&names[i], "to");
    }
    if (from && to && !type->edge) {
        wk_hint(fault, "from and to are edge columns: does this file belong to another type?");
        return;
    }

    if (count > 0 && wk_is_sep_line(&names[0])) {
        wk_hint_sep_line(&names[0], fault);
        return;
    }
    if (count == 1 && hint_at_delimiter(&names[0], fault))
        return;
    if (!any_known && filled == 1 && type->property_count + (type->edge ? 2 : 0) > 1)
        wk_hint(fault, "if this line is a title, add --skip-lines %llu", (unsigned long long)fault->line);
    else if (!any_known && !all_plain && count == type->property_count + (type->edge ? 2 : 0) &&
             list_columns(type, list, sizeof list))
        wk_hint(fault,
                "if an earlier file has the header row, use --header first; if the file has no header row, add: "
                "--no-header --columns %s",
                list);
}

void wk_hint_at_json_lines(wk_fault *fault)
{
    wk_hint(fault, "JSON Lines has one object on each line; `import` also reads arrays and documents");
    fault->reason = PF_REASON_NOT_JSON_LINES;
}
