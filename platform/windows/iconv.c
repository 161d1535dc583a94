#include "platform/windows/iconv.h"
#include "platform/windows/win32.h"
#include <ctype.h>

enum { UTF16LE = 1200, UTF16BE, UTF32LE = 12000, UTF32BE }; /* Windows has these numbers, but no converters */
enum { ASCII = 20127, ISO_8859 = 28590 };

struct win_decoder {
    UINT page;
    bool expects_mark;
};

/* `name` is in lower case, without punctuation. 0 if it is unknown. */
static UINT page_of(const char *name)
{
    static const struct {
        const char *name;
        UINT page;
        bool numbered; /* a number follows, and is added */
    } known[] = {{"utf8", CP_UTF8, false},    {"utf16", UTF16LE, false},
                 {"utf16le", UTF16LE, false}, {"utf16be", UTF16BE, false},
                 {"utf32", UTF32LE, false},   {"utf32le", UTF32LE, false},
                 {"utf32be", UTF32BE, false}, {"latin1", 28591, false},
                 {"latin2", 28592, false},    {"latin9", 28605, false},
                 {"iso8859", ISO_8859, true}, {"cp", 0, true},
                 {"windows", 0, true},        {"ibm", 0, true},
                 {"macintosh", 10000, false}, {"koi8r", 20866, false},
                 {"koi8u", 21866, false},     {"shiftjis", 932, false},
                 {"sjis", 932, false},        {"gbk", 936, false},
                 {"gb2312", 936, false},      {"euckr", 949, false},
                 {"big5", 950, false},        {"ascii", ASCII, false},
                 {"usascii", ASCII, false}};
    for (size_t i = 0; i < ARRAYSIZE(known); i++) {
        const size_t length = strlen(known[i].name);
        if (strncmp(name, known[i].name, length) != 0)
            continue;
        const size_t digits = strspn(name + length, "0123456789");
        if (!name[length + digits] && digits <= 5 && (digits > 0) == known[i].numbered)
            return known[i].page + strtoul(name + length, NULL, 10);
    }
    return 0;
}

static size_t unit_of(UINT page)
{
    return page == UTF16LE || page == UTF16BE ? 2 : page == UTF32LE || page == UTF32BE ? 4 : 1;
}

iconv_t iconv_open(const char *utf8, const char *encoding)
{
    char name[24] = "";
    CPINFO info;
    (void)utf8;
    for (size_t length = 0; *encoding && length + 1 < sizeof name; encoding++)
        if (!strchr("-_", *encoding))
            name[length++] = (char)tolower((unsigned char)*encoding);
    const UINT page = page_of(name);
    const bool usable = page == CP_UTF8 || unit_of(page) > 1 ||
                        (page > CP_THREAD_ACP && GetCPInfo(page, &info) && info.MaxCharSize <= 2);
    iconv_t decoder = usable ? malloc(sizeof *decoder) : NULL;
    if (!decoder)
        return (iconv_t)-1;
    *decoder = (struct win_decoder){page, strcmp(name, "utf16") == 0 || strcmp(name, "utf32") == 0};
    return decoder;
}

int iconv_close(iconv_t decoder)
{
    free(decoder);
    return 0;
}

static uint32_t read_unit(UINT page, const uint8_t *bytes)
{
    const size_t size = unit_of(page);
    uint32_t value = 0;
    for (size_t i = 0; i < size; i++)
        value = value << 8 | bytes[page == UTF16BE || page == UTF32BE ? i : size - 1 - i];
    return value;
}

/* The bytes of the character that begins with this unit. */
static size_t length_of(UINT page, uint32_t first)
{
    if (page == CP_UTF8)
        return first < 0xC0 ? 1 : first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
    return unit_of(page) > 1                     ? (IS_HIGH_SURROGATE(first) ? 4 : unit_of(page))
           : IsDBCSLeadByteEx(page, (BYTE)first) ? 2
                                                 : 1;
}

/* Windows reads a byte that a code page does not define as a C1 control or a private character, and in ASCII drops its top bit. */
static bool is_undefined(UINT page, uint8_t byte, wchar_t wide)
{
    return byte >= 0x80 &&
           (page == ASCII || (wide == byte && byte < 0xA0 && page < ISO_8859) || (wide >= 0xF700 && wide < 0xF8FF));
}

/* One character as UTF-16. Returns the number of units; 0 if it is invalid. */
static int decode(UINT page, const uint8_t *bytes, size_t length, wchar_t ret_wide[2])
{
    const uint32_t first = read_unit(page, bytes);
    if (unit_of(page) == 1) {
        const int units =
            MultiByteToWideChar(page, MB_ERR_INVALID_CHARS, (const char *)bytes, (int)length, ret_wide, 2);
        return units > 0 && length == 1 && is_undefined(page, *bytes, *ret_wide) ? 0 : units;
    }
    ret_wide[0] = (wchar_t)(first > 0xFFFF ? 0xD7C0 + (first >> 10) : first);
    ret_wide[1] = (wchar_t)(length > unit_of(page) ? read_unit(page, bytes + 2) : 0xDC00 + (first & 0x3FF));
    return first > 0x10FFFF ? 0 : first > 0xFFFF || length > unit_of(page) ? 2 : 1;
}

static size_t stop(int cause)
{
    errno = cause;
    return (size_t)-1;
}

size_t iconv(iconv_t decoder, char **from, size_t *left, char **to, size_t *room)
{
    for (size_t length; from && *left > 0; *from += length, *left -= length) {
        const uint8_t *bytes = (const uint8_t *)*from;
        const size_t unit = unit_of(decoder->page);
        wchar_t wide[2];
        if (*left < unit || *left < (length = length_of(decoder->page, read_unit(decoder->page, bytes))))
            return stop(EINVAL);
        if (*room < 8)
            return stop(E2BIG);
        if (decoder->expects_mark) {
            decoder->expects_mark = false;
            decoder->page += read_unit(decoder->page + 1, bytes) == 0xFEFF;
            if (read_unit(decoder->page, bytes) == 0xFEFF)
                continue;
        }
        const int units = decode(decoder->page, bytes, length, wide);
        const int put = units ? WideCharToMultiByte(CP_UTF8, WC_ERR_INVALID_CHARS, wide, units, *to, 8, NULL, NULL) : 0;
        if (put == 0)
            return stop(EILSEQ);
        *to += put;
        *room -= (size_t)put;
    }
    return 0;
}
