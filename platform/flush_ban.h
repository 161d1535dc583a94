/*
 * Lets a process that serves many clients in one thread declare that it flushes nothing, since they would all wait for the
 * disk. The platform's flushes assert it. A forked child starts without the ban.
 */
#ifndef PLATFORM_FLUSH_BAN_H
#define PLATFORM_FLUSH_BAN_H

extern bool pf_flushes_are_banned; /* changed only by pf_ban_flushes, in a process without threads */

bool pf_ban_flushes(bool banned); /* returns the former value */

#endif
