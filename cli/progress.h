/*
 * Progress events as one line on standard error that is written over.
 */
#ifndef CLI_PROGRESS_H
#define CLI_PROGRESS_H

#include "store/format/tree.h"

typedef struct cli_progress {
    bool shown;         /* the line is on the terminal */
    uint64_t phase;     /* of the last event */
    double phase_began; /* in seconds */
} cli_progress;

void cli_progress_show(cli_progress *progress, const st_node *event);
/* Erases the line; call before printing anything else. */
void cli_progress_clear(cli_progress *progress);

#endif
