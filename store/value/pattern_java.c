/*
 * Java's patterns (pattern_java.h). Only these differences are translated; all else is copied.
 *
 *   \uXXXX, \0ooo       \x{...}
 *   \p{NAME}            Java's names; POSIX's are ASCII unless the flag U is set
 *   line ends           CR, LF and CR LF, also in a pattern that is not Java's; only LF if the flag d is set anywhere
 *   flags u and U       dropped; under U, \w \d \s and \b are written out
 *   [a[b]], [a&&b]      alternatives and lookaheads, since PCRE2 has no nested classes
 *   [\w-.]              a hyphen that makes no range is escaped
 */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "store/value/pattern_java.h"
#include "platform/buffer.h"
#include "store/format/unicode_escape.h"
#include <pcre2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 250u /* PCRE2's */
#define WORD      "\\p{L}\\p{M}\\p{Nd}\\p{Nl}\\p{Pc}\\x{200c}\\x{200d}"
#define SCRIPT    (PCRE2_MINOR >= 40 ? "sc:" : "") /* since then, a bare name means the script's extensions */
#define LINE_ENDS "(*ANYCRLF)"                     /* (*ANY) would add VT and FF, which end no line in Java */

enum { UNICODE_CLASSES = 1, COMMENTS = 2 };

typedef struct translation {
    const char *at;
    pf_buffer out;
    unsigned flags;
    bool has_unix_lines;
    sluice_status status; /* the first failure; INPUT_SYNTAX: the pattern is not Java's */
} translation;

/* clang-format off */
static const struct named_class {
    const char *names;           /* in lower case, without "Is" or "java" */
    const char *unicode, *ascii; /* the inside of a class; PCRE2 misreads [:punct:] after \W */
} classes[] = {
    {" lower lowercase ", "\\p{Ll}", "a-z"},
    {" upper uppercase ", "\\p{Lu}", "A-Z"},
    {" alpha ", "\\p{Alphabetic}", "a-zA-Z"},
    {" digit ", "\\p{Nd}", "0-9"},
    {" alnum ", "\\p{Alphabetic}\\p{Nd}", "a-zA-Z0-9"},
    {" punct punctuation ", "\\p{P}", "!-/:-@\\[-`{-~"},
    {" graph ", "\\p{L}\\p{M}\\p{N}\\p{P}\\p{S}\\p{Cf}\\p{Co}", "!-~"},
    {" print ", "\\p{L}\\p{M}\\p{N}\\p{P}\\p{S}\\p{Cf}\\p{Co}\\p{Zs}", "\\x20-~"},
    {" blank ", "\\t\\p{Zs}", "\\t\\x20"},
    {" cntrl control ", "\\p{Cc}", "\\x00-\\x1f\\x7f"},
    {" space whitespace white_space ", "\\t-\\r\\x85\\p{Z}", "\\s"},
    {" xdigit hex_digit ", "\\p{Nd}a-fA-Fａ-ｆＡ-Ｆ", "0-9a-fA-F"},
    {" word ", WORD, NULL},
    {" letter ", "\\p{L}", NULL},
    {" letterordigit ld ", "\\p{L}\\p{Nd}", NULL},
    {" titlecase ", "\\p{Lt}", NULL},
    {" ascii inbasiclatin ", "\\x00-\\x7f", NULL},
    {" incombiningdiacriticalmarks ", "\\x{300}-\\x{36f}", NULL},
    {" ingreek ", "\\x{370}-\\x{3ff}", NULL},
    {" incyrillic ", "\\x{400}-\\x{4ff}", NULL},
    {" inhebrew ", "\\x{590}-\\x{5ff}", NULL},
    {" inarabic ", "\\x{600}-\\x{6ff}", NULL},
    {" inhiragana ", "\\x{3040}-\\x{309f}", NULL},
    {" inkatakana ", "\\x{30a0}-\\x{30ff}", NULL},
    {" incjkunifiedideographs incjk_unified_ideographs ", "\\x{4e00}-\\x{9fff}", NULL},
};
/* clang-format on */

static void refuse(translation *t)
{
    t->status = t->status == SLUICE_OK ? SLUICE_INPUT_SYNTAX : t->status;
}

static void put_bytes(translation *t, const char *bytes, size_t length)
{
    if (t->status == SLUICE_OK)
        t->status = pf_buffer_append(&t->out, bytes, length, NULL);
}

static void put(translation *t, const char *text)
{
    put_bytes(t, text, strlen(text));
}

static void copy(translation *t, size_t length)
{
    put_bytes(t, t->at, length = strnlen(t->at, length));
    t->at += length;
}

static bool take(const char **at, const char *text)
{
    const bool found = strncmp(*at, text, strlen(text)) == 0;
    *at += found ? strlen(text) : 0;
    return found;
}

/* ---- escapes ---- */

/* Takes \uXXXX, or a surrogate pair of them. Java has no \U. */
static bool take_utf16(translation *t, uint32_t *ret_point)
{
    if (strncmp(t->at, "\\u", 2) != 0)
        return false;
    const size_t length = st_unicode_escape_read(t->at, SIZE_MAX, ST_LOW_SURROGATE_SHORT, ret_point);
    t->at += length;
    return length > 0;
}

/* One character, or a quotation, or an escape that PCRE2 shares. */
static void put_character(translation *t)
{
    uint32_t point = 0;
    char text[32];
    if (take(&t->at, "\\0")) {
        for (int i = 0; i < 3 && *t->at >= '0' && *t->at <= '7' && point < 040; i++)
            point = 8 * point + (uint32_t)(*t->at++ - '0');
    } else if (!take_utf16(t, &point)) {
        const char letter = *t->at == '\\' ? t->at[1] : '\0';
        const char *end = letter == 'Q'                      ? strstr(t->at, "\\E")
                          : letter == 'x' && t->at[2] == '{' ? strchr(t->at, '}')
                                                             : t->at;
        if (letter && strchr("gKo", letter))
            refuse(t);
        copy(t, !end ? strlen(t->at) : (size_t)(end - t->at) + (*end == '\\') + (letter == 'c') + 1);
        while ((*t->at & 0xC0) == 0x80)
            copy(t, 1);
        return;
    }
    put_bytes(t, text, (size_t)snprintf(text, sizeof text, "\\x{%x}", (unsigned)point));
}

typedef struct class_escape {
    char members[96];
    bool negated;
} class_escape;

/* `name` is in a \p{}, and short. */
static void find_members(const translation *t, const char *name, class_escape *to)
{
    const bool unicode = take(&name, "Is") || take(&name, "java") || take(&name, "sc=") || take(&name, "script=") ||
                         take(&name, "gc=") || take(&name, "general_category=");
    const size_t length = strcspn(name, "}");
    char word[64];
    (void)snprintf(word, sizeof word, " %.*s ", (int)length, name);
    for (char *at = word; *at; at++)
        *at = (char)(*at >= 'A' && *at <= 'Z' ? *at | 32 : *at);
    const bool script = unicode && length > 2 && !strstr(" alphabetic ideographic emoji ", word);
    (void)snprintf(to->members, sizeof to->members, "\\p{%s%.*s}", script ? SCRIPT : "", (int)length, name);
    for (const struct named_class *each = classes; each < classes + sizeof classes / sizeof *classes; each++) {
        const char *found = strstr(each->names, word);
        const bool ascii = found == each->names && each->ascii && !unicode && !(t->flags & UNICODE_CLASSES);
        /* PCRE2 has some of the longer names itself, and Java only after a prefix. */
        if (found && (unicode || found == each->names || !each->ascii))
            (void)snprintf(to->members, sizeof to->members, "%s", ascii ? each->ascii : each->unicode);
    }
}

static bool take_class_escape(translation *t, class_escape *to)
{
    if (*t->at != '\\' || !t->at[1] || !strchr("pPwWdDsShHvV", t->at[1]))
        return false;
    const char letter = (char)(t->at[1] | 32), *name = NULL;
    size_t length = letter == 'p' && t->at[2] ? 3 : 2;
    if (letter == 'p' && t->at[2] == '{') {
        name = t->at + 3;
        length = strcspn(t->at, "}") + 1;
        if (length > 60 || !t->at[length - 1])
            return refuse(t), false;
    } else if (t->flags & UNICODE_CLASSES) {
        name = letter == 'w' ? "word" : letter == 'd' ? "digit" : letter == 's' ? "space" : NULL;
    }
    *to = (class_escape){.negated = name && t->at[1] != letter};
    if (name)
        find_members(t, name, to);
    else
        memcpy(to->members, t->at, length);
    t->at += length;
    return true;
}

static void put_class_escape(translation *t, const class_escape *escape)
{
    put(t, escape->negated ? "[^" : "[");
    put(t, escape->members);
    put(t, "]");
}

/* ---- classes ---- */

static void put_literal(translation *t)
{
    put(t, *t->at && strchr("-^]:.=", *t->at) ? "\\" : "");
    put_character(t);
}

/* The bytes of PCRE2's [:alpha:] or [:<:], or 0. In Java it is a nested class, but nobody means that. */
static size_t posix_class_at(const char *at)
{
    const size_t length = strncmp(at, "[:", 2) == 0 ? 2 + strspn(at + 2, "<>^abcdefghijklmnopqrstuvwxyz") : 0;
    return length > 2 && strncmp(at + length, ":]", 2) == 0 ? length + 2 : 0;
}

/* Writes the members that one class of PCRE2 can hold. A bracket is a member at the start of a class. */
static void put_members(translation *t, bool first)
{
    for (class_escape escape; t->status == SLUICE_OK; first = false) {
        const char *at = t->at += t->flags & COMMENTS ? strspn(t->at, " \t\n\r") : 0;
        if (!*at) {
            refuse(t);
        } else if (posix_class_at(at)) {
            copy(t, posix_class_at(at));
        } else if (*at == '[' || (*at == ']' && !first) || strncmp(at, "&&", 2) == 0) {
            return;
        } else if (!take_class_escape(t, &escape)) {
            put_literal(t);
            if (*t->at == '-' && !strchr("[]", t->at[1]))
                copy(t, 1), put_literal(t);
        } else if (escape.negated) {
            t->at = at;
            return;
        } else {
            put(t, escape.members);
        }
    }
}

/* After its opening bracket. In general it becomes (?:(?=(?=A|B)(?=C))(?s:.)), where \P{Any} stands for no character. */
static void put_class(translation *t, unsigned depth)
{
    const bool negated = take(&t->at, "^");
    const size_t mark = t->out.length;
    const char *start = t->at, *operand = start;
    class_escape escape;
    put(t, negated ? "[^" : "[");
    put_members(t, true);
    if (*t->at == ']') {
        copy(t, 1);
        return;
    }
    t->at = start, t->out.length = mark;
    put(t, negated ? "(?:(?!(?=" : "(?:(?=(?=");
    while (t->status == SLUICE_OK) {
        put(t, "[\\P{Any}");
        put_members(t, t->at == start);
        put(t, "]");
        if (depth == DEPTH_MAX || (t->at == operand && strchr("&]", *t->at)))
            refuse(t);
        else if (take(&t->at, "]"))
            break;
        else if (take(&t->at, "&&"))
            put(t, ")(?="), operand = t->at;
        else if (take(&t->at, "["))
            put(t, "|"), put_class(t, depth + 1), put(t, "|");
        else if (take_class_escape(t, &escape))
            put(t, "|"), put_class_escape(t, &escape), put(t, "|");
    }
    put(t, "))(?s:.))");
}

/* ---- groups ---- */

/* After "(?". Returns whether the flags stand alone, and so apply to the rest of the enclosing group. */
static bool put_flags(translation *t)
{
    const char *end = t->at + strspn(t->at, "idmsuxU-");
    if (!strchr(end > t->at ? ":)" : ":)=!<>", *end))
        refuse(t);
    for (bool on = true; t->at < end; t->at++) {
        const unsigned flag = *t->at == 'U' ? UNICODE_CLASSES : *t->at == 'x' ? COMMENTS : 0;
        on &= *t->at != '-';
        t->has_unix_lines |= on && *t->at == 'd';
        t->flags = on ? t->flags | flag : t->flags & ~flag;
        put_bytes(t, t->at, !strchr("duU", *t->at));
    }
    return *end == ')';
}

static void put_pattern(translation *t)
{
    unsigned outer[DEPTH_MAX], depth = 0;
    for (class_escape escape; *t->at && t->status == SLUICE_OK;) {
        if (*t->at == '(' && (depth == DEPTH_MAX || t->at[1] == '*')) {
            refuse(t);
        } else if (*t->at == '(') {
            outer[depth++] = t->flags;
            copy(t, t->at[1] == '?' ? 2 : 1);
            if (t->at[-1] == '?' && put_flags(t))
                outer[depth - 1] = t->flags;
        } else if (*t->at == ')' && depth > 0) {
            t->flags = outer[--depth];
            copy(t, 1);
        } else if (*t->at == '#' && t->flags & COMMENTS) {
            copy(t, strcspn(t->at, t->has_unix_lines ? "\n" : "\r\n"));
        } else if (take(&t->at, "[")) {
            put_class(t, 0);
        } else if (t->flags & UNICODE_CLASSES && (take(&t->at, "\\b") || take(&t->at, "\\B"))) {
            put(t, t->at[-1] == 'b' ? "(?=" : "(?!");
            put(t, "(?<=[" WORD "])(?![" WORD "])|(?<![" WORD "])[" WORD "])");
        } else if (!take_class_escape(t, &escape)) {
            put_character(t);
        } else if (!escape.negated && strlen(escape.members) == 2) { /* stays as it is */
            put(t, escape.members);
        } else {
            put_class_escape(t, &escape);
        }
    }
    put_bytes(t, "", 1);
}

static void put_verbatim(translation *t)
{
    put_bytes(t, t->at, strlen(t->at) + 1);
}

/* Compiles the pattern that `emit` makes of the text. */
static sluice_status compile(const char *text, void (*emit)(translation *), st_pattern_use use,
                             st_pattern **ret_pattern)
{
    translation t = {.at = text};
    put(&t, LINE_ENDS);
    emit(&t);
    const size_t start = t.has_unix_lines ? strlen(LINE_ENDS) : 0;
    if (t.status == SLUICE_OK)
        t.status = st_pattern_compile_for((const char *)t.out.data + start, use, ret_pattern, NULL);
    pf_buffer_free(&t.out);
    return t.status;
}

sluice_status st_pattern_compile_java(const char *text, st_pattern_use use, st_pattern **ret_pattern, sluice_error *err)
{
    sluice_status status = compile(text, put_pattern, use, ret_pattern);
    if (status == SLUICE_INPUT_SYNTAX)
        status = compile(text, put_verbatim, use, ret_pattern);
    if (status == SLUICE_INPUT_SYNTAX) /* for an error that counts the characters of the user's text */
        return st_pattern_compile_for(text, use, ret_pattern, err);
    return status == SLUICE_OK ? SLUICE_OK : pf_fail_memory(err);
}
