/*
 * The allowance of this process (see platform/volume/allowance.h).
 */
#include "platform/volume/allowance.h"
#include "platform/volume/disk_usage.h"
#include <string.h>

static pf_allowance allowance;
static uint64_t unnamed; /* reserved bytes */
static _Atomic bool has_denied_reserve;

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
    if (!allowance.used)
        return UINT64_MAX;
    const uint64_t used = __atomic_load_n(allowance.used, __ATOMIC_RELAXED);
    return used < allowance.quota ? allowance.quota - used : 0;
}

static uint64_t subtract_exempt(uint64_t bytes)
{
    const uint64_t exempt = allowance.exempt ? __atomic_load_n(allowance.exempt, __ATOMIC_RELAXED) : 0;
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
    uint64_t exempt = 0;
    const uint64_t used = pf_folder_charge(allowance.folder, allowance.quota, &exempt);
    if (allowance.exempt)
        __atomic_store_n(allowance.exempt, exempt, __ATOMIC_RELAXED);
    return used;
}

void pf_allowance_correct(void)
{
    if (allowance.used && __atomic_load_n(allowance.used, __ATOMIC_RELAXED) > allowance.limit / 2)
        __atomic_store_n(allowance.used, measure_again(), __ATOMIC_RELAXED);
}

void pf_allowance_hold_to_quota(void)
{
    allowance.limit = allowance.quota;
}

pf_charge pf_allowance_charge(const char *path)
{
    if (!allowance.used)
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
    if (!allowance.used || __atomic_load_n(allowance.used, __ATOMIC_RELAXED) + total <= allowance.limit)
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

sluice_status pf_allowance_take(pf_charge charge, uint64_t bytes, sluice_error *err)
{
    if (!allowance.used || __atomic_add_fetch(allowance.used, bytes, __ATOMIC_RELAXED) <= allowance.limit ||
        (charge != PF_CHARGE_LIMITED && charge != PF_CHARGE_TRANSIENT))
        return SLUICE_OK;
    const uint64_t used = measure_again();
    bool fits = used <= allowance.limit && (charge == PF_CHARGE_TRANSIENT || bytes <= allowance.limit - used);
    __atomic_store_n(allowance.used, used + (fits ? bytes : 0), __ATOMIC_RELAXED);
    if (fits)
        return SLUICE_OK;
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
