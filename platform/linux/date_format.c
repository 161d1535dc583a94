/*
 * platform/date_format.h, by glibc's strptime.
 */
#include "platform/date_format.h"
#include <locale.h>
#include <time.h>

bool pf_date_read(const char *format, const char *text, pf_date *ret_date)
{
    struct tm tm = {0};
    locale_t plain = newlocale(LC_ALL_MASK, "C", NULL);
    const char *end = plain ? strptime_l(text, format, &tm, plain) : NULL;

    if (plain)
        freelocale(plain);
    const int zone = (int)(tm.tm_gmtoff / 3600 * 100 + tm.tm_gmtoff / 60 % 60);
    *ret_date = (pf_date){tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec, zone};
    return end && !*end;
}
