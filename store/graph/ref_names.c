/* See store/graph/ref_names.h. */
#include "store/graph/ref_names.h"
#include "platform/check.h"

static sluice_status add_ref(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    st_ref_names *names = context;
    if (!name)
        return SLUICE_OK;
    names->highest = incarnation > names->highest ? incarnation : names->highest;
    PF_TRY(st_cut_add_ref(&names->listed, name, incarnation, err));
    return pf_number_map_add(&names->positions, incarnation, names->listed.ref_count - 1, err);
}

sluice_status st_ref_names_find(st_graph *graph, st_ref_names *names, uint64_t incarnation, const char **ret_name,
                                sluice_error *err)
{
    if (incarnation > names->highest) {
        st_ref_names_free(names);
        names->highest = incarnation;
        PF_TRY(st_ref_list(graph, add_ref, names, err));
    }
    const size_t at = pf_number_map_find(&names->positions, incarnation);
    *ret_name = at < names->listed.ref_count ? names->listed.refs[at].name : NULL;
    return SLUICE_OK;
}

void st_ref_names_free(st_ref_names *names)
{
    st_cut_free(&names->listed);
    pf_number_map_free(&names->positions);
    *names = (st_ref_names){0};
}
