/*
 * A directory that a client lends to a host's job, which may open no path.
 *
 * The job has one end of a socket pair in place of the directory. It sends the name of each file that it needs. The client
 * opens that file with its own rights, as pf_input_open_below does, and answers with the descriptor.
 *
 * A question is 8 random bytes, and a name padded with zeros to PF_LENT_NAME_BYTES. The answer repeats those 8 bytes, and has no
 * descriptor if the client could not open the file. So a job that runs again skips the answer to its dead predecessor.
 */
#ifndef PLATFORM_NET_LENT_DIRECTORY_H
#define PLATFORM_NET_LENT_DIRECTORY_H

#include "platform/fail.h"

#define PF_LENT_NAME_BYTES 4088u

/* In the job. The caller closes the descriptor, which may be of any kind. */
sluice_status pf_lent_directory_ask(int socket, const char *name, int *ret_descriptor, sluice_error *err);
/* In the client, when the socket can be read. *ret_refusal tells why the file could not be opened, or is cleared. */
sluice_status pf_lent_directory_answer(int socket, const char *directory, sluice_error *ret_refusal, sluice_error *err);

#endif
