/*
 * A program for the rows of the table of writers that name a C function. It answers as the command does with --json.
 */
#include "cli/error.h"
#include "platform/failpoint.h"
#include "tests/matrix/calls.h"
#include <stdio.h>

static int report(const sluice_error *err)
{
    cli_run run = {0};
    cli_print_error(NULL, err);
    if (pf_output_open("-", PF_OUTPUT_REPLACE, &run.out, NULL) == SLUICE_OK)
        cli_print_error_document(&run, err);
    (void)pf_output_close(run.out, false, NULL);
    return sluice_status_exit(err->code);
}

int main(int argc, char **argv)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    sluice_receipt receipt = {0};
    sluice_status status = argc < 4 ? pf_fail(&err, SLUICE_USAGE, "usage: matrix_driver FUNCTION GRAPH OPERAND...")
                                    : pf_failpoints_init(&err);
    if (status == SLUICE_OK)
        status = sluice_open(argv[2], SLUICE_WRITE, &graph, &err);
    if (status == SLUICE_OK)
        status = matrix_call(graph, (const char *const *)argv + 1, NULL, &receipt, &err);
    sluice_close(graph);
    if (status != SLUICE_OK)
        return report(&err);
    return printf("{\"commit\":{\"id\":\"%s\"},\"repeated\":%s}\n", receipt.commit,
                  receipt.repeated ? "true" : "false") < 0;
}
