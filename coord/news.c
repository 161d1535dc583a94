/*
 * News of a pool (coord/news.h).
 */
#include "coord/news.h"
#include "shm/news.h"
#include "store/state/news.h"
#include <stdlib.h>
#include <string.h>

typedef struct pool_board {
    st_news_board board; /* first: the handle keeps it as this */
    st_log_witness witness;
    const shm_region *region;
    uint64_t device, inode; /* of graph.json: what never changes of a graph; 0: not asked yet */
} pool_board;

static shm_news_key key_of(const pool_board *pool, uint64_t incarnation, uint64_t number, const pf_sha256 *digest)
{
    shm_news_key key = {.place = {pool->device, pool->inode, incarnation}, .number = number};
    memcpy(key.digest, digest->bytes, sizeof key.digest);
    return key;
}

static void post(st_news_board *board, uint64_t incarnation, uint64_t number, const pf_sha256 *digest,
                 const pf_buffer *news)
{
    const pool_board *pool = (const pool_board *)board;
    shm_news_key key = key_of(pool, incarnation, number, digest);
    if (pool->region)
        shm_news_post(pool->region, &key, news->data, news->length);
}

static void acknowledge(st_news_board *board, uint64_t incarnation, uint64_t number, const pf_sha256 *digest)
{
    const pool_board *pool = (const pool_board *)board;
    shm_news_key key = key_of(pool, incarnation, number, digest);
    if (pool->region)
        shm_news_acknowledge(pool->region, &key);
}

static bool find(st_news_board *board, uint64_t incarnation, uint64_t number, const pf_sha256 *digest, pf_buffer *news)
{
    const pool_board *pool = (const pool_board *)board;
    shm_news_key key = key_of(pool, incarnation, number, digest);
    return pool->region && shm_news_find(pool->region, &key, news);
}

static bool knows(const st_log_witness *witness, uint64_t incarnation, uint64_t number, const pf_sha256 *digest)
{
    const pool_board *pool = (const pool_board *)((uintptr_t)witness - offsetof(pool_board, witness));
    shm_news_key key = key_of(pool, incarnation, number, digest);
    return pool->region && shm_news_acknowledged(pool->region, &key);
}

static pool_board *board_of(st_graph *graph)
{
    return st_graph_keep(graph, ST_KEPT_NEWS, sizeof(pool_board), free);
}

sluice_status co_news_place(st_graph *graph, uint64_t incarnation, uint64_t ret_place[3], sluice_error *err)
{
    pool_board *pool = board_of(graph);
    pf_stat stat;
    if (!pool)
        return pf_fail_memory(err);
    if (pool->inode == 0) {
        PF_TRY(pf_stat_path(st_graph_volume(graph), "graph.json", &stat, err));
        pool->device = stat.device;
        pool->inode = stat.inode;
    }
    ret_place[0] = pool->device;
    ret_place[1] = pool->inode;
    ret_place[2] = incarnation;
    return SLUICE_OK;
}

void co_news_join(st_graph *graph, const shm_publisher *publisher)
{
    uint64_t place[3];
    pool_board *pool = publisher || st_graph_kept(graph, ST_KEPT_NEWS)->data ? board_of(graph) : NULL;
    if (!pool)
        return;
    pool->board = (st_news_board){post, acknowledge, find};
    pool->witness = (st_log_witness){knows};
    pool->region = publisher && co_news_place(graph, 0, place, NULL) == SLUICE_OK ? publisher->region : NULL;
}

void co_news_witness(st_graph *graph, st_log *log)
{
    const pool_board *pool = st_graph_kept(graph, ST_KEPT_NEWS)->data;
    st_log_set_witness(log, pool ? &pool->witness : NULL);
}
