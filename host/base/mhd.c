#include "host/base/mhd.h"
#include "platform/library.h"

#define FIND(name) PF_TRY(pf_library_find("libmicrohttpd.so.12", "MHD_" #name, &mhd.name, err))

host_mhd mhd;

sluice_status host_load_mhd(sluice_error *err)
{
    HOST_MHD_FUNCTIONS(FIND);
    return SLUICE_OK;
}
