/*
 * Dates in a user's format. The conversions are strptime's %Y %y %m %b %B %d %H %I %M %S %p %z in the C locale.
 */
#ifndef PLATFORM_DATE_FORMAT_H
#define PLATFORM_DATE_FORMAT_H

typedef struct pf_date {
    int year, month, day, hour, minute, second;
    int zone; /* hours times 100 plus minutes, east of UTC */
} pf_date;

/* The format names a year, a month and a day. False unless all of the text matches. Each part is checked against its own
 * range only. */
bool pf_date_read(const char *format, const char *text, pf_date *ret_date);

#endif
