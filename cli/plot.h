/*
 * Plots of one line: bars whose height is a share of the highest, and that value behind them.
 */
#ifndef CLI_PLOT_H
#define CLI_PLOT_H

#include "cli/command.h"
#include "store/format/tree.h"

#define CLI_PLOT_BARS 30u

/* Neither ends the line. Values are not negative; `list` is an array of a supervisor's answer. */
sluice_status cli_plot(cli_run *run, const char *what, const double *values, uint32_t count, sluice_error *err);
sluice_status cli_plot_nodes(cli_run *run, const char *what, const st_node *list, sluice_error *err);

typedef struct cli_plotted_commit {
    int64_t time_us;
    uint64_t rows;
} cli_plotted_commit;
/* What the log knows of at most CLI_PLOT_BARS commits, given newest first: when and how much, not how long they took.
 */
sluice_status cli_plot_commits(cli_run *run, const cli_plotted_commit *commits, uint32_t count, sluice_error *err);
/* Throughput and latency of the last minutes, as the graph's supervisor has measured them; nothing where none answers.
 */
sluice_status cli_plot_hosted(cli_run *run, const char *graph, sluice_error *err);

#endif
