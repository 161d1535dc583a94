/*
 * Standard descriptors and the terminal (see platform/process/terminal.h).
 */
#include "platform/process/terminal.h"
#include "platform/check.h"
#include "platform/linux/kernel.h"
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

void pf_standard_prepare(void)
{
    pf_standard_occupy();
    PF_ALWAYS(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    PF_ALWAYS(signal(SIGXFSZ, SIG_IGN) != SIG_ERR); /* a file at its limit of size is an error, not an end */
    PF_ALWAYS(signal(SIGCHLD, SIG_DFL) != SIG_ERR); /* an inherited SIG_IGN discards the exit status of children */
}

bool pf_is_terminal(int descriptor)
{
    return isatty(descriptor) == 1;
}

unsigned pf_terminal_columns(int descriptor)
{
    struct winsize size;
    if (ioctl(descriptor, TIOCGWINSZ, &size) != 0 || size.ws_col == 0)
        return 80;
    return size.ws_col;
}

bool pf_terminal_has_colours(int descriptor)
{
    const char *kind = getenv("TERM"), *none = getenv("NO_COLOR");
    return pf_is_terminal(descriptor) && kind && *kind && strcmp(kind, "dumb") != 0 && !(none && *none);
}
