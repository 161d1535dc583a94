/*
 * Salvage of thin fragments (store/fragment/borrows.h).
 *
 * Fragments with the same base are *versions* of the same rows, at the same positions. So a row that one of them supplies
 * is skipped in the others, even if it has no key and no known id. And when the small file of an update is lost, its rows
 * are not: an older version stands in for it, which is reported as a loss.
 */
#ifndef STORE_VERIFY_SALVAGE_THIN_H
#define STORE_VERIFY_SALVAGE_THIN_H

#include "store/state/list.h"
#include "store/verify/salvage.h"

/* Each function leaves the reason in `damage`, whose code stays SLUICE_OK if there is none. Other failures are returned. */

/* Can a thin fragment and all its lenders be opened? Fills add->borrows from the footer, unless it has them. */
sluice_status st_salvage_open_thin(pf_volume *volume, uint64_t table, st_edit_add *add, sluice_error *damage,
                                   sluice_error *err);
/* Makes a thin item that cannot be opened read the newest of its lenders that can. Without one, nothing changes and
 * `damage` stays empty, since reading the item will report it. */
sluice_status st_salvage_use_lender(pf_volume *volume, uint64_t table, st_item *item, sluice_error *damage,
                                    sluice_error *err);
/* The same before an edit is applied, for an add whose lost file has its row ids. It takes them from its source. */
sluice_status st_salvage_use_source(st_list *list, st_edit_add *add, sluice_error *damage, sluice_error *err);

/* Deletes the item's rows that are alive in another version among `taken`. Its dead rows must be loaded. */
sluice_status st_salvage_skip_versions(const st_table_list *taken, st_item *item, sluice_error *err);
bool st_list_has_lender(const st_table_list *list, const char *name);

#endif
