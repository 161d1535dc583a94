/*
 * Lists the types of the inputs (type_list.h). A user may not know them, since a type's name can differ from its file's.
 */
#include "ops/input/infer/type_list.h"
#include "store/schema/nearest.h"

#define LISTED_MAX 8u

const char *imp_list_types(const imp_inference *in, bool edges, const char *wanted)
{
    const char *kind = edges ? "edge" : "node";
    st_nearest nearest;

    st_nearest_begin(&nearest, wanted);
    IMP_EACH (const imp_type, type, in->types)
        if (type->first && type->edge == edges)
            st_nearest_offer(&nearest, type->name);
    const char *list = nearest.best;
    unsigned count = list ? 1 : 0;
    IMP_EACH (const imp_type, type, in->types) {
        if (!type->first || type->edge != edges || type->name == nearest.best)
            continue;
        if (count++ < LISTED_MAX)
            list = list ? imp_format(in->job, "%s, %s", list, type->name) : type->name;
    }
    if (!list)
        return imp_format(in->job, "the inputs have no %s type", kind);
    if (count > LISTED_MAX)
        list = imp_format(in->job, "%s and %u more", list, count - LISTED_MAX);
    return imp_format(in->job, "the inputs have the %s type%s %s", kind, count > 1 ? "s" : "", list);
}
