/*
 * Plots (see cli/plot.h).
 */
#include "cli/plot.h"
#include "cli/output.h"
#include <stdlib.h>

sluice_status cli_plot(cli_run *run, const char *what, const double *values, uint32_t count, sluice_error *err)
{
    static const char *const bars[] = {" ",      "\u2581", "\u2582", "\u2583", "\u2584",
                                       "\u2585", "\u2586", "\u2587", "\u2588"};
    double most = 0;
    for (uint32_t i = 0; i < count; i++)
        most = values[i] > most ? values[i] : most;
    PF_TRY(cli_print(run, err, "  %s |", what));
    for (uint32_t i = 0; i < count; i++) {
        double share = most > 0 ? values[i] / most * 8 : 0;
        PF_TRY(cli_print(run, err, "%s", bars[share > 0 && share < 1 ? 1 : (unsigned)share]));
    }
    return cli_print(run, err, most < 10 ? "| %.2g" : "| %.0f", most);
}

sluice_status cli_plot_nodes(cli_run *run, const char *what, const st_node *list, sluice_error *err)
{
    double values[CLI_PLOT_BARS] = {0};
    uint32_t count = 0;
    for (const st_node *node = list ? list->first : NULL; node && count < CLI_PLOT_BARS; node = node->next)
        values[count++] = node->kind == ST_NODE_NUMBER ? (double)strtoull(node->text, NULL, 10) : 0;
    return cli_plot(run, what, values, count, err);
}

sluice_status cli_plot_commits(cli_run *run, const cli_plotted_commit *commits, uint32_t count, sluice_error *err)
{
    double rows[CLI_PLOT_BARS] = {0}, gaps[CLI_PLOT_BARS] = {0}, steps[CLI_PLOT_BARS] = {0};
    if (count < 2)
        return SLUICE_OK;
    int64_t begin = commits[count - 1].time_us, span = commits[0].time_us - begin;
    int64_t seconds = (span > 0 ? span : 0) / 1000000 / CLI_PLOT_BARS + 1, step = 0;
    for (uint32_t i = 0; i < count; i++) {
        const cli_plotted_commit *commit = &commits[count - 1 - i];
        rows[i] = (double)commit->rows;
        if (i > 0 && commit->time_us > commit[1].time_us)
            gaps[i] = (double)(commit->time_us - commit[1].time_us) / 1e6;
        while (step + 1 < CLI_PLOT_BARS && (commit->time_us - begin) / 1000000 / seconds > step)
            step++;
        steps[step] += rows[i];
    }
    PF_TRY(cli_print(run, err, "\n%u commits up to this one, the oldest first:\n", count));
    PF_TRY(cli_plot(run, "rows of each    ", rows, count, err));
    PF_TRY(cli_print(run, err, "\n"));
    PF_TRY(cli_plot(run, "since the last  ", gaps, count, err));
    PF_TRY(cli_print(run, err, " s\n"));
    PF_TRY(cli_plot(run, "throughput      ", steps, (uint32_t)step + 1, err));
    return cli_print(run, err, " rows in %lld s\n", (long long)seconds);
}
