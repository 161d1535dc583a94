/*
 * The files of LOAD CSV. The caller of a statement supplies the reader, and so decides what the statement may read.
 */
#ifndef QUERY_RUN_CSV_READER_H
#define QUERY_RUN_CSV_READER_H

#include "query/value/value.h"

typedef struct qy_csv qy_csv;

typedef struct qy_csv_reader {
    /* The caller closes *ret_file after a failure too. */
    sluice_status (*open)(void *context, qy_value name, char delimiter, char escape, qy_csv **ret_file,
                          sluice_error *err);
    /* A list of strings and nulls that is valid until the next call; null at the end. */
    sluice_status (*next)(qy_csv *file, qy_context *cx, qy_value *ret_fields);
    uint64_t (*line)(const qy_csv *file); /* on which that record begins */
    /* Once the header is read, and then for each record: is a row of the file no data, as a total is? *ret_cause is then its line and the
     * cause, and is valid until the next call; otherwise it is NULL. */
    sluice_status (*find_odd_row)(qy_csv *file, const char **ret_cause, sluice_error *err);
    void (*close)(qy_csv *file); /* NULL allowed */
    void *context;
} qy_csv_reader;

#endif
