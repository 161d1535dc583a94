/*
 * Records in a host's archive what the host has withdrawn, without copying any graph: access to tenants, their removals, and
 * the tokens and users of its configuration.
 *
 * A record never gains a token here, and keeps the other settings that it had. It becomes "removed" when its graph is, and
 * "copied" again when that removal is undone.
 *
 * A backup holds a key's lock for as long as it copies the graph, which no revocation may wait for. So each document has a
 * second, short lock. Whoever writes the directory's state into a document reads that state under this lock, and thus
 * cannot overwrite a withdrawal with something older. It follows the key's lock.
 *
 * Each document is replaced in one step, and all of this can be repeated.
 */
#ifndef HOST_BACKUP_WITHDRAWALS_H
#define HOST_BACKUP_WITHDRAWALS_H

#include "host/backup/archive.h"

#define HOST_CONFIGURATION_KEY "configuration" /* in place of a key, for the lock of host.json's configuration */

sluice_status host_document_lock(const host_transfer *transfer, const char *key, sluice_error *err);
void host_document_unlock(const host_transfer *transfer, const char *key);

/* Brings a record that is "copied" or "removed" in line with the directory's last entry of its graph, in memory. The caller
 * holds the document's lock, and writes the record if *ret_changed. */
sluice_status host_record_withdraw(host_transfer *transfer, host_record *record, bool *ret_changed, sluice_error *err);

/* Reads the record of a pending graph that the operator has removed, and makes it this host's to write. It first locks out the
 * previous owner, and takes from the graph's last entry what that owner has withdrawn, so that the removal undoes none of it. */
sluice_status host_record_take_for_removal(host_transfer *transfer, const char *key, host_record *ret_record,
                                           sluice_error *err);

/* Both do nothing unless the archive grants more than the host, and only then need the right to write it. */
sluice_status host_withdrawals_record_key(host_transfer *transfer, const char *key, bool *ret_changed,
                                          sluice_error *err);
/* Only a takeover writes the record of a pending graph. This fails with IO while that record grants more than the host. */
sluice_status host_withdrawals_check_pending(host_transfer *transfer, const char *key, sluice_error *err);
/* A stored configuration that cannot be parsed is replaced only if the caller knows that it `is_outdated`. */
sluice_status host_withdrawals_record_configuration(host_transfer *transfer, bool is_outdated, sluice_error *err);

#endif
