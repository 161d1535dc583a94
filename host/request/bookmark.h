/*
 * The bookmarks of a request. A bookmark is the id of a commit that the request must see (host/copier/bookmarks.h).
 * In `submit` and in HTTP's header they are one text, with commas between them.
 */
#ifndef HOST_REQUEST_BOOKMARK_H
#define HOST_REQUEST_BOOKMARK_H

#include "ops/document.h"
#include "ops/op.h"

#define HOST_BOOKMARKS_MAX  256u
#define HOST_BOOKMARKS_TEXT (HOST_BOOKMARKS_MAX * PF_ID_TEXT)

typedef struct host_bookmark_list {
    uint32_t count;
    pf_id ids[HOST_BOOKMARKS_MAX];
} host_bookmark_list;

/* Adds the bookmarks in a text. It skips what no host can have issued, and a full list keeps the newest. */
void host_bookmarks_parse(host_bookmark_list *list, const char *text, size_t length);
void host_bookmarks_format(const pf_id *ids, uint32_t count, char ret_text[HOST_BOOKMARKS_TEXT]);
void host_bookmarks_put(st_json *json,
                        const host_bookmark_list *list); /* as the member "bookmarks", unless NULL or empty */

/* Prints those of the ids in its field "commits" that a branch has. Only the supervisor submits it. */
extern const op_def host_find_commits_def;

#endif
