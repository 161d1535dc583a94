/* See platform/flush_ban.h. */
#include "platform/flush_ban.h"

bool pf_flushes_are_banned;

bool pf_ban_flushes(bool banned)
{
    const bool former = pf_flushes_are_banned;
    pf_flushes_are_banned = banned;
    return former;
}
