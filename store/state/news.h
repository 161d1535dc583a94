/*
 * News of a generation: what its publisher knows of it, decoded, for other processes that would have to read its
 * record for that. The graph's handle may have a board where they are posted and found (coord/news.c has one in a
 * pool's region); without one every record is read.
 *
 * They are posted before the record is written, so that who finds it there need not decode it, and asked for by the
 * digest of a record that this handle has found in the chain: so they can be missing, and are never anything but what
 * the record says. Once it is acknowledged they are marked so: then a record whose head stands at the end is whole.
 */
#ifndef STORE_STATE_NEWS_H
#define STORE_STATE_NEWS_H

#include "store/state/commit_edit.h"

typedef struct st_news_board { /* what ST_KEPT_NEWS keeps begins with this */
    void (*post)(struct st_news_board *board, uint64_t incarnation, uint64_t number, const pf_sha256 *digest,
                 const pf_buffer *news);
    void (*acknowledge)(struct st_news_board *board, uint64_t incarnation, uint64_t number, const pf_sha256 *digest);
    /* False: nothing whole is there. */
    bool (*find)(struct st_news_board *board, uint64_t incarnation, uint64_t number, const pf_sha256 *digest,
                 pf_buffer *news);
} st_news_board;

/* Of a generation that this handle is about to publish, with the state after it; NULL: it is too large for that. */
void st_news_post(st_graph *graph, st_edit_record *record, st_view *view);
/* It is acknowledged. */
void st_news_acknowledge(st_graph *graph, const st_view *view);
/* Keeps generation `number` of the log as if it had been read, and the state after it when it is the newest. False:
 * there are no news of it. */
bool st_news_take(st_graph *graph, st_log *log, uint64_t number);

#endif
