/*
 * platform/date_format.h without strptime, which Windows lacks. Portable, so that a test on Linux can compare the two.
 */
#include "platform/date_format.h"
#include <string.h>

#define SPACES " \t\n\v\f\r"

/* Each of these returns the rest of the text, or NULL if it does not match. */

/* Takes another digit only while the number can stay in range, so "%m%d" reads 311 as March 11. */
static const char *read_number(const char *text, int digits, int least, int most, int *ret_value)
{
    const char *start = text += strspn(text, SPACES);
    for (*ret_value = 0; text - start < digits && *ret_value * 10 <= most && *text >= '0' && *text <= '9'; text++)
        *ret_value = *ret_value * 10 + (*text - '0');
    return text > start && *ret_value >= least && *ret_value <= most ? text : NULL;
}

/* A name, or its first three letters. *ret_number counts from 1. */
static const char *read_name(const char *text, const char *const *names, int *ret_number)
{
    for (*ret_number = 1; *names; names++, ++*ret_number) {
        const size_t length = strlen(*names);
        size_t same = 0;
        while (same < length && (text[same] | 32) == (*names)[same])
            same++;
        if (same == length || same >= 3)
            return text + (same == length ? length : 3);
    }
    return NULL;
}

static const char *read_zone(const char *text, int *ret_zone)
{
    const char sign = *(text += strspn(text, SPACES));
    int digits = 0, value = 0;
    if (sign != 'Z' && sign != '+' && sign != '-')
        return NULL;
    for (text++; sign != 'Z' && digits < 4 && *text >= '0' && *text <= '9';) {
        value = value * 10 + (*text++ - '0');
        if (++digits == 2 && *text == ':')
            text++;
    }
    *ret_zone = (sign == '-' ? -1 : 1) * (digits == 2 ? value * 100 : value);
    return sign == 'Z' || digits == 2 || (digits == 4 && value % 100 < 60) ? text : NULL;
}

static const char *read_part(char conversion, const char *text, pf_date *date, int *half)
{
    static const char *const months[] = {"january", "february",  "march",   "april",    "may",      "june", "july",
                                         "august",  "september", "october", "november", "december", NULL};
    switch (conversion) {
    case 'Y':
        return read_number(text, 4, 0, 9999, &date->year);
    case 'y':
        text = read_number(text, 2, 0, 99, &date->year);
        date->year += date->year >= 69 ? 1900 : 2000;
        return text;
    case 'm':
        return read_number(text, 2, 1, 12, &date->month);
    case 'b':
    case 'B':
        return read_name(text, months, &date->month);
    case 'd':
        return read_number(text, 2, 1, 31, &date->day);
    case 'H':
        return read_number(text, 2, 0, 23, &date->hour);
    case 'I':
        return read_number(text, 2, 1, 12, &date->hour);
    case 'M':
        return read_number(text, 2, 0, 59, &date->minute);
    case 'S':
        return read_number(text, 2, 0, 61, &date->second);
    case 'p':
        return read_name(text, (const char *const[]){"am", "pm", NULL}, half);
    case 'z':
        return read_zone(text, &date->zone);
    default:
        return NULL;
    }
}

bool pf_date_read(const char *format, const char *text, pf_date *ret_date)
{
    bool of_twelve = false;
    int half = 0;
    *ret_date = (pf_date){0};
    for (; text && *format; format++) {
        if (strchr(SPACES, *format)) {
            text += strspn(text, SPACES);
        } else if (*format == '%') {
            text = read_part(*++format, text, ret_date, &half);
            of_twelve = *format == 'I' || (of_twelve && *format != 'H');
        } else {
            text = *text == *format ? text + 1 : NULL;
        }
    }
    if (of_twelve)
        ret_date->hour = ret_date->hour % 12 + (half == 2 ? 12 : 0);
    return text && !*text;
}
