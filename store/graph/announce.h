/*
 * Tells the writers of all branches that the fence or the guard may have changed (locks/region.h).
 *
 * Announce before and after such a change, and also if a retry finds it already made: the first attempt may have died
 * between the change and its announcement.
 */
#ifndef STORE_GRAPH_ANNOUNCE_H
#define STORE_GRAPH_ANNOUNCE_H

#include "platform/volume/volume.h"

sluice_status st_announce_to_writers(pf_volume *volume, sluice_error *err);

#endif
