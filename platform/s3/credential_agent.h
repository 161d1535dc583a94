/*
 * Credentials for a process that is about to be confined, and can then neither run a command nor read a replaced file.
 *
 * The agent is an unconfined child that obtains and renews them for this process and all that it forks. The process
 * keeps its other S3 settings as they are now, and needs no access to any file of credentials.
 */
#ifndef PLATFORM_S3_CREDENTIAL_AGENT_H
#define PLATFORM_S3_CREDENTIAL_AGENT_H

#include "platform/fail.h"

/* Call once, in a process of one thread. Forks nothing if the keys are in the environment. `profile` is as in
 * pf_s3_use_profile, and serves all handles from here on. Invalid settings are
 * reported when a handle is opened. The agent dies with this process. */
sluice_status pf_s3_agent_start(const char *profile, sluice_error *err);
/* Should a new process take over? True if the settings were invalid, the agent has died, or the file of certificates
 * was replaced by one that this process may not read. */
bool pf_s3_agent_is_stale(void);
void pf_s3_agent_stop(void); /* safe without one */

#endif
