/*
 * The time left is that of the current phase, whose tasks are of similar size.
 */
#include "cli/progress.h"
#include "cli/output.h"
#include "platform/process/terminal.h"
#include <stdio.h>
#include <stdlib.h>

#define LINE_MAX_BYTES 240

/* Cut at the terminal's width, so that it can be written over. */
static void put_line(cli_progress *progress, char line[LINE_MAX_BYTES])
{
    unsigned columns = pf_terminal_columns(2);
    if (columns > 0 && columns < LINE_MAX_BYTES)
        line[columns - 1] = '\0';
    (void)fprintf(stderr, "\r\033[K%s", line);
    (void)fflush(stderr);
    progress->shown = true;
}

void cli_progress_show(cli_progress *progress, const st_node *event)
{
    char line[LINE_MAX_BYTES], size[OP_SIZE_TEXT], rate[OP_SIZE_TEXT], speed[2 * OP_SIZE_TEXT + 8], left[64] = "";
    const char *unit = op_member_text(event, "unit"); /* NULL: the tasks of a pool */
    double done = (double)op_member_number(event, unit ? "done" : "tasks_done");
    double total = (double)op_member_number(event, unit ? "total" : "tasks_total");
    double seconds = strtod(cli_node_text(event, "seconds"), NULL) + 0.05; /* rounded down to tenths */
    uint64_t bytes = op_member_number(event, "bytes"), phase = op_member_number(event, "phase");
    if (phase != progress->phase)
        progress->phase_began = seconds;
    progress->phase = phase;
    op_size_text(bytes, size);
    op_size_text((uint64_t)((double)bytes / seconds), rate);
    if (bytes > 0 || !unit)
        (void)snprintf(speed, sizeof speed, "%s, %s/s", size, rate);
    else
        (void)snprintf(speed, sizeof speed, "%.0f/s", done / seconds);
    seconds -= progress->phase_began;
    if (done > 0 && total > done && (unit || seconds > 0.5))
        (void)snprintf(left, sizeof left, ", %.0f s left%s", seconds * (total - done) / done + 1,
                       unit ? "" : " in this phase");
    if (!unit)
        (void)snprintf(line, sizeof line, "%.20s rows, %s, %.0f of %.0f tasks%s", cli_node_text(event, "rows"), speed,
                       done, total, left);
    else if (total > 0)
        (void)snprintf(line, sizeof line, "%.0f of %.0f %.20s, %s%s", done, total, unit, speed, left);
    else
        (void)snprintf(line, sizeof line, "%.0f %.20s, %s", done, unit, speed);
    put_line(progress, line);
}

void cli_progress_clear(cli_progress *progress)
{
    if (progress->shown) {
        (void)fputs("\r\033[K", stderr);
        (void)fflush(stderr);
    }
    progress->shown = false;
}
