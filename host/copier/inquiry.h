/*
 * Asks the other hosts ("bolt.peers") for their term while the copy cannot say who the primary is.
 *
 *   this host                        a peer proves                    then this host
 *   a primary without the store      a higher term of another owner   is *superseded* until the store answers
 *   a standby that is not following  that it is the primary           sends the readers that use routing tables away
 *
 * A superseded host appears as fenced (host_visible_role), and runs no job for a token, since it cannot learn of
 * revocations. Its role stays that of a primary and nothing is stored, because only the store decides who owns the copy.
 * Silence and invalid answers change nothing on a primary, so an outage of the store for all hosts stops no reads.
 *
 * A child asks each question (host/failover/term_proof.h). The supervisor polls it, and kills it if it takes long.
 * Each peer has its own child and schedule, so one that never answers delays no other.
 */
#ifndef HOST_COPIER_INQUIRY_H
#define HOST_COPIER_INQUIRY_H

#include "host/base/host.h"

void host_inquiry_tick(host_server *host, bool is_following); /* the flag concerns a standby */
void host_inquiry_close(host_server *host);

#endif
