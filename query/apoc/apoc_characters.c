/*
 * The functions that encode or take apart a text: code points, bytes, Soundex, UUIDs and URLs.
 */
#include "query/apoc/apoc.h"
#include "store/format/unicode_escape.h"
#include "store/format/utf8.h"

#define SOUNDEX_LENGTH 4

static sluice_status read_code_point(const qy_call *call, qy_value *ret)
{
    const qy_value text = call->arguments[0];
    int64_t position = 0;
    for (size_t at = 0; at < text.length && position <= call->arguments[1].integer; position++) {
        uint32_t code;
        at += st_utf8_get(text.text + at, text.length - at, &code);
        if (position == call->arguments[1].integer)
            *ret = qy_integer(code);
    }
    return SLUICE_OK;
}

static sluice_status make_character(const qy_call *call, qy_value *ret)
{
    const int64_t code = call->arguments[0].integer;
    uint8_t bytes[4];
    if (code < 0 || !st_is_unicode_scalar((uint64_t)code))
        return SLUICE_OK;
    return qy_string_copy(call->cx, bytes, st_utf8_put((uint32_t)code, bytes), ret);
}

static sluice_status check_charset(const qy_call *call)
{
    const qy_value name = qy_apoc_text_or(call, 1, "UTF-8");
    if (st_ascii_is(name.text, name.length, "UTF-8") || st_ascii_is(name.text, name.length, "UTF8"))
        return SLUICE_OK;
    return APOC_FAIL(call->cx, "the character set must be UTF-8, not %.*s", (int)name.length, name.text);
}

static sluice_status count_bytes(const qy_call *call, qy_value *ret)
{
    *ret = qy_integer(call->arguments[0].length);
    return check_charset(call);
}

static sluice_status list_bytes(const qy_call *call, qy_value *ret)
{
    const qy_value text = call->arguments[0];
    qy_value *bytes;
    PF_TRY(check_charset(call));
    PF_TRY(PF_ARENA_NEW(call->cx->arena, bytes, text.length, call->cx->err));
    for (size_t i = 0; i < text.length; i++)
        bytes[i] = qy_integer((uint8_t)text.text[i]);
    return qy_list(call->cx, bytes, text.length, ret);
}

/* American Soundex of a word of capital ASCII letters. A vowel (0) separates equal digits; H and W (-) do not. */
static void encode_word(qy_value word, char code[SOUNDEX_LENGTH])
{
    static const char digits[] = "0123012-02245501262301-202";
    char previous = digits[word.text[0] - 'A'];
    memset(code, '0', SOUNDEX_LENGTH);
    code[0] = word.text[0];
    for (size_t i = 1, length = 1; i < word.length && length < SOUNDEX_LENGTH; i++) {
        const char digit = digits[word.text[i] - 'A'];
        if (digit == '-')
            continue;
        if (digit != '0' && digit != previous)
            code[length++] = digit;
        previous = digit;
    }
}

static sluice_status encode_soundex(const qy_call *call, qy_value *ret)
{
    static const char list_words[] = "RETURN [m IN apoc.text.regexGroups(apoc.text.replace($x, '[0-9_]', ''), "
                                     "'[A-Za-z]+') | toUpper(m[0])]";
    qy_value words;
    char *codes;
    PF_TRY(qy_apoc_evaluate(call->cx, list_words, call->arguments[0], &words));
    PF_TRY(qy_string_new(call->cx, (uint64_t)words.length * SOUNDEX_LENGTH, &codes, ret));
    for (size_t i = 0; i < words.length; i++)
        encode_word(words.items[i], codes + i * SOUNDEX_LENGTH);
    return SLUICE_OK;
}

/* clang-format off */
#define BASE64 "'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'"
#define HEX    "'0123456789abcdef'"
/* Binds `groups` to the 11 groups of 12 bits in `text`, each of which has `width` digits of the alphabet. */
#define BIT_GROUPS(alphabet, width) \
    "WITH [i IN range(0, 10) | reduce(n = 0, c IN split(substring(text, i * " width ", " width "), '') | " \
    "n * size(" alphabet ") + apoc.text.indexOf(" alphabet ", c))] AS groups "
#define UNESCAPED(part) "apoc.text.urldecode(replace(" part ", '+', '%2B'))"

const qy_apoc_function qy_apoc_characters[] = {
    {{"apoc.text.charAt", 2, 2, {T(STRING), T(INTEGER)}, T(INTEGER), read_code_point, 0, 0, {"text", "index"},
      "Returns the code point at a position.", "apoc.text.charAt('ab', 1)"}, NULL},
    {{"apoc.text.hexCharAt", 2, 2, {T(STRING), T(INTEGER)}, T(STRING), qy_body, 0, 0, {"text", "index"},
      "Writes a code point in hexadecimal.", "apoc.text.hexCharAt('ab', 1)"},
      "RETURN apoc.text.hexValue(apoc.text.charAt($text, $index))"},
    {{"apoc.text.code", 1, 1, {T(INTEGER)}, T(STRING), make_character, 0, 0, {"codePoint"},
      "Returns a code point's character.", "apoc.text.code(98)"}, NULL},
    {{"apoc.text.byteCount", 1, 2, {T(STRING), T(STRING)}, T(INTEGER), count_bytes, 0, 0, {"text", "charset"},
      "Counts the bytes in UTF-8.", "apoc.text.byteCount('ab')"}, NULL},
    {{"apoc.text.bytes", 1, 2, {T(STRING), T(STRING)}, T(LIST), list_bytes, 0, 0, {"text", "charset"},
      "Lists the bytes in UTF-8.", "apoc.text.bytes('ab')"}, NULL},
    {{"apoc.text.phonetic", 1, 1, {T(STRING)}, T(STRING), encode_soundex, 0, 0, {"text"},
      "Joins the Soundex codes of the words.", "apoc.text.phonetic('Robert Rupert')"}, NULL},
    {{"apoc.create.uuidBase64", 0, 0, {0}, T(STRING), qy_body, QY_RANDOM, 0, {0}, "Makes a random UUID in base64.",
      "size(apoc.create.uuidBase64())"}, "RETURN apoc.create.uuidHexToBase64(randomUUID())"},
    {{"apoc.create.uuidHexToBase64", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"uuid"},
      "Converts a UUID to base64.", "apoc.create.uuidHexToBase64('00000000-0000-4000-8000-0000000000ff')"},
      "WITH replace(toLower($uuid), '-', '') + '0' AS text "
      REFUSE("NOT text =~ '[0-9a-f]{33}'", "a UUID needs 32 hexadecimal digits", "") BIT_GROUPS(HEX, "3")
      "RETURN apoc.text.join([n IN groups | substring(" BASE64 ", n / 64, 1) + substring(" BASE64 ", n % 64, 1)], '')"},
    {{"apoc.create.uuidBase64ToHex", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"uuid"},
      "Converts a UUID from base64.", "apoc.create.uuidBase64ToHex('AAAAAAAAQACAAAAAAAAA/w')"},
      "WITH $uuid AS text " REFUSE("NOT text =~ '[A-Za-z0-9+/]{22}(==)?'", "a UUID needs 22 digits in base64", "")
      BIT_GROUPS(BASE64, "2") "RETURN apoc.text.replace(apoc.text.format(apoc.text.repeat('%03x', 11), groups), "
      "'(.{8})(.{4})(.{4})(.{4})(.{12}).', '$1-$2-$3-$4-$5')"},
    {{"apoc.data.url", 1, 1, {T(STRING)}, T(MAP), qy_body, 0, 0, {"url"},
      "Splits a URL into its parts, or returns null.", "apoc.data.url('https://example.org/a?b=1').host"},
      "UNWIND apoc.text.regexGroups($url, '^([A-Za-z][A-Za-z0-9+.-]*):(?=/)' "
      "+ '(?://(?:([^/?#@]*)@)?(\\\\[[^/?#]*\\\\]|[^/?#:]+)?(?::([0-9]*))?)?+' "
      "+ '(/[^?#]*|)(?:[?]([^#]*))?(?:#([^#]*))?$') AS m "
      "WITH m WHERE apoc.text.regexGroups($url, '[\\\\s<>\"{}|^`\\\\\\\\]|%(?![0-9A-Fa-f]{2})') = [] "
      "WITH [part IN m | " UNESCAPED("part") "] AS m "
      "RETURN {protocol: m[1], user: m[2], host: m[3], port: toInteger(m[4]), path: m[5], query: m[6], anchor: m[7], "
      "file: m[5] + coalesce('?' + m[6], '')}"},
    {.body = NULL},
};
/* clang-format on */
