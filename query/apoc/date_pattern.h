/*
 * Java's patterns for dates, such as "yyyy-MM-dd HH:mm", in English and with weeks that start on Sunday.
 *
 * APOC uses two dialects. A letter or a value that we would treat differently from Java is refused.
 */
#ifndef QUERY_APOC_DATE_PATTERN_H
#define QUERY_APOC_DATE_PATTERN_H

#include "query/value/temporal.h"

typedef enum qy_date_dialect {
    QY_SIMPLE_DATE_FORMAT, /* S counts milliseconds. Reading is lenient: fields may overflow, and text may follow */
    QY_DATE_TIME_FORMATTER /* S is a fraction, and [brackets] are optional. Reading is strict. A pattern may be a name */
} qy_date_dialect;

/* The fields of a date or time, by their letters: y, M, d, E (1 for Monday), H, m, s, n (nanoseconds), X (the offset) and others. */
typedef struct qy_date_fields {
    bool has[128];
    int64_t of[128];
    const char *zone; /* borrowed; NULL: only the offset */
} qy_date_fields;

void qy_date_fields_of(qy_moment moment, qy_date_fields *ret);
/* The local time of the fields. Those that are absent are as on 1970-01-01 at 00:00, and large ones overflow into the next. */
qy_moment qy_date_fields_moment(const qy_date_fields *fields);

sluice_status qy_date_format(qy_context *cx, qy_date_dialect dialect, qy_value pattern, const qy_date_fields *fields,
                             qy_value *ret);
sluice_status qy_date_parse(qy_context *cx, qy_date_dialect dialect, qy_value pattern, qy_value text,
                            qy_date_fields *ret);

#endif
