/*
 * The term of a backup's copy. A guarded copy is written only by backups, and only by those whose term is at least its
 * own. Neither the guard nor the term is ever lowered or copied.
 *
 * On an object store the term is in ROOT, so each swap checks it. In a directory it is the highest name in backup.terms/,
 * and a backup checks it under LK_GRAPH_BACKUP. A new term therefore holds once that lock has been free.
 */
#ifndef STORE_GRAPH_TERM_H
#define STORE_GRAPH_TERM_H

#include "store/bucket/owner.h"

#define ST_TERMS_FOLDER "backup.terms"

sluice_status st_term_read(pf_volume *volume, st_term *ret_term, sluice_error *err);
/* st_term_check against the volume's term. */
sluice_status st_term_admit(pf_volume *volume, const st_term *writer, sluice_error *err);
/* Admits the writer, and makes its term durable in a directory; on an object store the next swap does. Repeatable. */
sluice_status st_term_raise(pf_volume *volume, st_term writer, sluice_error *err);

/* The fence of a graph in a directory refuses every change but a backup into it. It is neither synced nor copied. Setting it
 * does nothing where there is no graph. */
sluice_status st_fence_set(pf_volume *volume, bool fenced, sluice_error *err);
sluice_status st_fence_check_role(pf_volume *volume, sluice_error *err); /* FENCED */
/* FENCED if the fence or the guard (store/graph/guard.h) refuses this process. Call it just before a change. */
sluice_status st_fence_check(pf_volume *volume, sluice_error *err);

#endif
