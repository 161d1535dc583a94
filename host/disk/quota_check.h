/*
 * The warnings of `sluice serve --check` about quotas: one that history can fill, and one that does not apply.
 */
#ifndef HOST_DISK_QUOTA_CHECK_H
#define HOST_DISK_QUOTA_CHECK_H

#include "host/base/config.h"

typedef void co_warning_fn(const char *subject, const char *problem);

/* Covers the defaults, the listed graphs and the tenants with settings of their own. */
sluice_status host_quotas_check(const host_config *config, co_warning_fn *warn, sluice_error *err);

#endif
