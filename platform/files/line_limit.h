/*
 * An output that passes on only its first lines, and counts the others. It remains a terminal if it was one.
 */
#ifndef PLATFORM_FILES_LINE_LIMIT_H
#define PLATFORM_FILES_LINE_LIMIT_H

#include "platform/files/user_file.h"

typedef struct pf_line_limit {
    uint64_t left, dropped;
} pf_line_limit;

/* `limit` must outlive the output. */
void pf_output_limit_lines(pf_output *output, pf_line_limit *limit);

#endif
