/*
 * The allowance of this process (see platform/volume/allowance.h).
 */
#include "platform/volume/allowance.h"
#include "platform/volume/disk_usage.h"
#include <stdatomic.h>
#include <string.h>

static pf_allowance allowance;
static uint64_t unnamed; /* reserved bytes */
static _Atomic bool has_denied_reserve;

uint64_t pf_disk_recount(pf_disk_count *count, const char *folder, uint64_t quota)
{
    const uint64_t added_before = count->added;
    uint64_t exempt = 0;
    const uint64_t measured = pf_folder_charge(folder, quota, &exempt);
    uint64_t seen = count->used;

    count->exempt = exempt;
    while (!atomic_compare_exchange_weak(&count->used, &seen, measured + (count->added - added_before)))
        continue;
    return measured;
}

void pf_allowance_set(const pf_allowance *given)
{
    allowance = given ? *given : (pf_allowance){0};
    if (has_denied_reserve)
        has_denied_reserve = false;
}

uint64_t pf_allowance_quota(void)
{
    return allowance.quota;
}

uint64_t pf_allowance_left(void)
{
    if (!allowance.count)
        return UINT64_MAX;
    const uint64_t used = allowance.count->used;
    return used < allowance.quota ? allowance.quota - used : 0;
}

static uint64_t subtract_exempt(uint64_t bytes)
{
    const uint64_t exempt = allowance.count ? allowance.count->exempt : 0;
    return exempt < bytes ? bytes - exempt : 0;
}

uint64_t pf_allowance_spare(void)
{
    return subtract_exempt(pf_allowance_left());
}

bool pf_allowance_is_scheduled(void)
{
    return allowance.is_scheduled;
}

bool pf_allowance_fits_quota(void)
{
    return allowance.fits_quota;
}

uint64_t pf_allowance_exemption_left(void)
{
    return subtract_exempt(allowance.quota);
}

uint64_t pf_allowance_measure(const char *folder)
{
    return pf_folder_charge(folder, allowance.quota, &(uint64_t){0});
}

static uint64_t measure_again(void)
{
    return pf_disk_recount(allowance.count, allowance.folder, allowance.quota);
}

void pf_allowance_correct(void)
{
    if (allowance.count && allowance.count->used > allowance.limit / 2)
        (void)measure_again();
}

void pf_allowance_hold_to_quota(void)
{
    allowance.limit = allowance.quota;
}

pf_charge pf_allowance_charge(const char *path)
{
    if (!allowance.count)
        return PF_CHARGE_NONE;
    const bool is_transient = strstr(path, PF_TRANSIENT) || strstr(path, "/" PF_INPUT_COPY);
    for (const char *const *prefix = allowance.limited; *prefix; prefix++) {
        if (strncmp(path, *prefix, strlen(*prefix)) == 0)
            return is_transient ? PF_CHARGE_TRANSIENT : PF_CHARGE_LIMITED;
    }
    return PF_CHARGE_COUNTED;
}

bool pf_allowance_reserve(uint64_t bytes)
{
    uint64_t total = __atomic_add_fetch(&unnamed, bytes, __ATOMIC_RELAXED);
    if (!allowance.count || allowance.count->used + total <= allowance.limit)
        return true;
    pf_allowance_release(bytes);
    has_denied_reserve = true;
    return false;
}

bool pf_allowance_has_denied_reserve(void)
{
    return has_denied_reserve;
}

void pf_allowance_release(uint64_t bytes)
{
    (void)__atomic_sub_fetch(&unnamed, bytes, __ATOMIC_RELAXED);
}

static sluice_status refuse(uint64_t used, uint64_t bytes, sluice_error *err)
{
    if (allowance.limit == allowance.quota)
        (void)pf_fail(err, SLUICE_QUOTA, "the graph uses %llu bytes of disk and needs %llu more, but its quota is %llu",
                      (unsigned long long)used, (unsigned long long)bytes, (unsigned long long)allowance.quota);
    else
        (void)pf_fail(err, SLUICE_QUOTA,
                      "the graph needs over %llu bytes of disk, the most that its quota of %llu allows this job",
                      (unsigned long long)allowance.limit, (unsigned long long)allowance.quota);
    pf_hint(err, PF_QUOTA_HINT);
    return SLUICE_QUOTA;
}

sluice_status pf_allowance_check(pf_charge charge, uint64_t bytes, sluice_error *err)
{
    const bool may_refuse = charge == PF_CHARGE_LIMITED || charge == PF_CHARGE_TRANSIENT;
    if (!allowance.count || !may_refuse || allowance.count->used + bytes <= allowance.limit)
        return SLUICE_OK;
    const uint64_t used = measure_again();
    if (used <= allowance.limit && (charge == PF_CHARGE_TRANSIENT || bytes <= allowance.limit - used))
        return SLUICE_OK;
    return refuse(used, bytes, err);
}

sluice_status pf_allowance_count(pf_charge charge, uint64_t bytes, sluice_error *err)
{
    if (!allowance.count)
        return SLUICE_OK;
    allowance.count->added += bytes; /* first, so that a concurrent recount errs upwards */
    if ((allowance.count->used += bytes) <= allowance.limit || charge != PF_CHARGE_LIMITED)
        return SLUICE_OK;
    const uint64_t used = measure_again();
    if (used <= allowance.limit)
        return SLUICE_OK;
    return refuse(used > bytes ? used - bytes : 0, bytes, err);
}
