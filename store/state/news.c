/*
 * News of generations (news.h): generation, edits, change sets, and the state after it, in this order.
 */
#include "store/state/news.h"
#include "store/state/head.h"
#include "store/state/wire.h"
#include "store/state/workspace.h"
#include <stdlib.h>

static st_news_board *board_of(st_graph *graph)
{
    return st_graph_kept(graph, ST_KEPT_NEWS)->data;
}

void st_news_post(st_graph *graph, st_edit_record *record, st_view *view)
{
    st_news_board *board = board_of(graph);
    st_workspace *space = st_workspace_of(graph);
    if (!board || !record || !space)
        return;
    st_wire to = st_wire_writer(&space->scratch);
    st_record_wire(&to, record);
    st_wire_value(&to, view, sizeof(*view));
    st_wire_view(&to, view);
    if (st_wire_end(&to, NULL) == SLUICE_OK)
        board->post(board, view->incarnation, view->generation, &view->digest, &space->scratch);
    pf_buffer_reuse(&space->scratch);
}

void st_news_acknowledge(st_graph *graph, const st_view *view)
{
    st_news_board *board = board_of(graph);
    if (board)
        board->acknowledge(board, view->incarnation, view->generation, &view->digest);
}

/* The state, once its schema is at hand. */
static void take_view(st_graph *graph, st_log *log, st_wire *from, const pf_sha256 *digest)
{
    st_view *view = calloc(1, sizeof(*view));
    if (!view)
        return;
    st_wire_value(from, view, sizeof(*view));
    st_wire_view(from, view);
    if (st_wire_end(from, NULL) == SLUICE_OK && view->incarnation == st_log_incarnation(log) &&
        pf_sha256_equal(&view->digest, digest)) {
        if (st_head_find_schema(graph, view, NULL) == SLUICE_OK)
            st_head_keep(graph, view);
    }
    st_view_free(view);
}

bool st_news_take(st_graph *graph, st_log *log, uint64_t number)
{
    st_news_board *board = board_of(graph);
    const pf_sha256 *digest = board ? st_log_recent_digest(log, number) : NULL;
    uint64_t incarnation = st_log_incarnation(log);
    st_edit_record read = {0};
    bool taken = false;
    if (!digest)
        return false;
    st_shared_bytes *news = st_shared_bytes_new();
    if (news && board->find(board, incarnation, number, digest, &news->bytes)) {
        st_wire from = st_wire_reader_in_place(news);
        st_record_wire(&from, &read);
        if (st_wire_end(&from, NULL) == SLUICE_OK && read.incarnation == incarnation && read.number == number)
            taken = st_record_keep(graph, &read, digest);
        from.in_place = NULL; /* a view owns what it points to */
        if (taken && number == st_log_end(log).number)
            take_view(graph, log, &from, digest);
    }
    st_record_forget(&read);
    st_shared_bytes_release(news);
    return taken;
}
