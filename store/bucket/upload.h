/* Uploading several new files of one volume on an object store (store/bucket/bucket.h) in one round trip. */
#ifndef STORE_BUCKET_UPLOAD_H
#define STORE_BUCKET_UPLOAD_H

#include "platform/volume/volume.h"

#define ST_UPLOADS_MAX 8u /* each takes a connection, which the handle then keeps */

/* pf_sync for 1 to ST_UPLOADS_MAX unsynced files below tables/. After an error, any of them may have been stored. */
sluice_status st_bucket_upload(pf_file *const *files, size_t count, sluice_error *err);

#endif
