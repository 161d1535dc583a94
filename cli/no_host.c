/*
 * The command on a system that has no hosts: operations run in this process, and the hosts' commands are refused by name.
 */
#include "cli/delegate.h"
#include "cli/hosted.h"
#include "cli/hosted_route.h"
#include "cli/plot.h"
#include "cli/words.h"

#define EXIT_INTERRUPTED 130

static sluice_status refuse(cli_run *run, sluice_error *err)
{
    pf_fail(err, SLUICE_USAGE, "%s is available only on Linux", run->command->name);
    pf_hint(err, "here, programs open the graph's directory themselves; any number can write at once");
    return SLUICE_USAGE;
}

#define ABSENT(word)                                                                                                   \
    const cli_command cli_##word = {                                                                                   \
        .name = #word, .operands = "", .summary = "Available only on Linux.", .run = refuse, .absent = true}
ABSENT(serve);
ABSENT(ui);
ABSENT(jobs);
ABSENT(cancel);
ABSENT(top);
ABSENT(reload);
ABSENT(token);
ABSENT(tenant);
ABSENT(host);

sluice_status cli_check_name(const char *graph, bool writes, bool *ret_hidden, sluice_error *err)
{
    (void)graph, (void)writes, (void)err;
    *ret_hidden = false;
    return SLUICE_OK;
}

sluice_status cli_dispatch(cli_run *run, sluice_error *err)
{
    return op_run(&run->call, err);
}

sluice_status cli_route_find(const char *graph, cli_route *route, sluice_error *err)
{
    (void)graph, (void)route, (void)err;
    return SLUICE_OK;
}

sluice_status cli_route_run(const cli_route *route, op_call *call, sluice_error *err)
{
    (void)route, (void)call;
    return pf_fail(err, SLUICE_INTERNAL, "there is no host");
}

sluice_status cli_plot_hosted(cli_run *run, const char *graph, sluice_error *err)
{
    (void)run, (void)graph, (void)err;
    return SLUICE_OK;
}

/* Only the workers' caller delegates, so this reports an unknown command. */
int cli_delegate(char *const *arguments, uint32_t count)
{
    return cli_run_words("--delegate", arguments, count, NULL);
}

sluice_status host_task_run(co_host_task *task, op_call *call, sluice_error *err)
{
    (void)task, (void)call;
    return pf_fail(err, SLUICE_INTERNAL, "there is no host");
}

int host_exit_status(sluice_status status)
{
    return status == SLUICE_CANCELLED ? EXIT_INTERRUPTED : sluice_status_exit(status);
}
