/*
 * Dates in a user's --date-format. The conversions are strptime's %Y %y %m %b %B %d %H %I %M %S %p %z in the C locale.
 */
#ifndef WORKER_INGEST_DATE_FORMAT_H
#define WORKER_INGEST_DATE_FORMAT_H

#include <stdbool.h>

typedef struct wk_date {
    int year, month, day, hour, minute, second;
    int zone; /* hours times 100 plus minutes, east of UTC */
} wk_date;

/* False unless all of the text matches. Each part is checked against its own range only. */
bool wk_date_read(const char *format, const char *text, wk_date *ret_date);

#endif
