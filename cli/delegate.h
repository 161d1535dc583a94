/*
 * Runs one operation for a program that embeds the library and so cannot fork workers: the Python package.
 *
 *   sluice --delegate VERSION GRAPH ACTOR OPERATION REQUEST [TYPE file PATH | TYPE arrow DESCRIPTOR]...
 *
 * The request, the result (on standard output) and the events (lines on standard error) are those of sluice_call. A
 * failure is an "error" event. Like the library, it never asks a host. The interface is private, hence VERSION.
 *
 * A REQUEST of "-" is read from standard input. OPERATION may be load_commit, if the load has an unbound part: such a commit
 * only reads the parts' files, which the caller's handle keeps meanwhile.
 */
#ifndef CLI_DELEGATE_H
#define CLI_DELEGATE_H

#include <stdint.h>

/* The package sets this variable, also for an ordinary command. The end of its program then acts as one Ctrl-C: a write is
 * cancelled unless it is armed, and a host finishes a write that it has received. */
#define CLI_ENDS_WITH_PARENT "SLUICE_ENDS_WITH_PARENT"

/* Takes the arguments after --delegate and returns the exit status. */
int cli_delegate(char *const *arguments, uint32_t count);

#endif
