/*
 * Metadata files in memory. A file is its image, overlaid with pages and extended with zeros, so that a log segment
 * costs only what was appended to it. A node lives while it is in the tree or open.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/bucket/internal.h"
#include <stdlib.h>
#include <string.h>

/* ---- nodes ---- */

bool bk_node_is_private(const bk_node *node)
{
    return strcmp(node->path, "intents") == 0 || strcmp(node->path, "claims") == 0;
}

void bk_node_drop_pages(bk_node *node)
{
    for (uint32_t i = 0; i < node->page_count; i++)
        free(node->pages[i].bytes);
    free(node->pages);
    node->pages = NULL;
    node->page_count = 0;
}

static void release(bk_node *node)
{
    if (node->opens > 0)
        return;
    free(node->loaded);
    node->loaded = NULL;
    if (node->linked)
        return;
    bk_node_drop_pages(node);
    free(node->path);
    free(node);
}

void bk_node_close(bk_node *node)
{
    node->opens--;
    release(node);
}

size_t bk_node_page_bytes(const bk_node *node)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < node->page_count; i++)
        bytes += node->pages[i].length;
    return bytes;
}

static int compare_index(const void *index, const void *item)
{
    const bk_page *page = item;
    const uint64_t page_index = page->index;
    return pf_compare_u64(index, &page_index);
}

static uint32_t seek_page(const bk_node *node, uint64_t index)
{
    return (uint32_t)pf_items_lower_bound(node->pages, node->page_count, sizeof(bk_page), &index, compare_index);
}

/* Copies from a source that continues with zeros after `size`. */
static void copy_padded(uint8_t *to, size_t length, const uint8_t *from, uint64_t size, uint64_t offset)
{
    size_t present = offset >= size ? 0 : size - offset < length ? (size_t)(size - offset) : length;
    if (present > 0)
        memcpy(to, from + offset, present);
    memset(to + present, 0, length - present);
}

void bk_node_read(const bk_node *node, uint64_t offset, uint8_t *bytes, size_t length)
{
    PF_ASSERT(node->loaded || node->image.size == 0);
    copy_padded(bytes, length, node->loaded, node->image.size, offset);
    for (uint32_t i = seek_page(node, offset / BK_PAGE); i < node->page_count; i++) {
        const bk_page *page = &node->pages[i];
        uint64_t start = (uint64_t)page->index * BK_PAGE, end = start + BK_PAGE;
        if (start >= offset + length)
            break;
        uint64_t from = start > offset ? start : offset, to = end < offset + length ? end : offset + length;
        copy_padded(bytes + (from - offset), (size_t)(to - from), page->bytes, page->length, from - start);
    }
}

static sluice_status put_page(bk_node *node, uint32_t index, const uint8_t bytes[BK_PAGE], sluice_error *err)
{
    bk_page page = {.index = index, .length = BK_PAGE};
    uint32_t at = seek_page(node, index);

    while (page.length > 0 && bytes[page.length - 1] == 0)
        page.length--;
    page.bytes = malloc(page.length + 1);
    if (!page.bytes)
        return pf_fail_memory(err);
    memcpy(page.bytes, bytes, page.length);
    if (at < node->page_count && node->pages[at].index == index) {
        free(node->pages[at].bytes);
    } else {
        bk_page *grown = reallocarray(node->pages, (size_t)node->page_count + 1, sizeof *grown);
        if (!grown) {
            free(page.bytes);
            return pf_fail_memory(err);
        }
        node->pages = grown;
        memmove(grown + at + 1, grown + at, (node->page_count++ - at) * sizeof *grown);
    }
    node->pages[at] = page;
    return SLUICE_OK;
}

sluice_status bk_node_write(bk_node *node, uint64_t offset, const uint8_t *bytes, size_t length, sluice_error *err)
{
    uint8_t page[BK_PAGE];

    for (size_t done = 0, part; done < length; done += part) {
        uint64_t index = (offset + done) / BK_PAGE;
        size_t within = (offset + done) % BK_PAGE;
        part = length - done < BK_PAGE - within ? length - done : BK_PAGE - within;
        if (part < BK_PAGE || node->loaded || node->image.size == 0) {
            bk_node_read(node, index * BK_PAGE, page, BK_PAGE);
            if (memcmp(page + within, bytes + done, part) == 0)
                continue;
        }
        memcpy(page + within, bytes + done, part);
        PF_TRY(put_page(node, (uint32_t)index, page, err));
    }
    if (offset + length > node->size)
        node->size = offset + length;
    return SLUICE_OK;
}

/* ---- the tree ---- */

static int compare_path(const void *path, const void *item)
{
    const bk_node *const *node = item;
    return strcmp(path, (*node)->path);
}

size_t bk_tree_seek(const bk_tree *tree, const char *path)
{
    return pf_items_lower_bound(tree->nodes, tree->count, sizeof(bk_node *), path, compare_path);
}

bk_node *bk_tree_find(const bk_tree *tree, const char *path)
{
    size_t at = bk_tree_seek(tree, path);
    return at < tree->count && strcmp(tree->nodes[at]->path, path) == 0 ? tree->nodes[at] : NULL;
}

sluice_status bk_tree_add(bk_tree *tree, const char *path, pf_kind kind, uint64_t inode, bk_node **ret_node,
                          sluice_error *err)
{
    if (tree->count == tree->room) {
        size_t room = tree->room ? 2 * tree->room : 64;
        bk_node **grown = reallocarray(tree->nodes, room, sizeof(bk_node *));
        if (!grown)
            return pf_fail_memory(err);
        tree->nodes = grown;
        tree->room = room;
    }
    bk_node *node = malloc(sizeof *node);
    char *copy = strdup(path);
    if (!node || !copy) {
        free(node);
        free(copy);
        return pf_fail_memory(err);
    }
    *node = (bk_node){.path = copy, .kind = kind, .inode = inode, .linked = true};
    size_t at = bk_tree_seek(tree, path);
    memmove(tree->nodes + at + 1, tree->nodes + at, (tree->count++ - at) * sizeof(bk_node *));
    *ret_node = tree->nodes[at] = node;
    return SLUICE_OK;
}

void bk_tree_remove(bk_tree *tree, bk_node *node)
{
    size_t at = bk_tree_seek(tree, node->path);
    memmove(tree->nodes + at, tree->nodes + at + 1, (--tree->count - at) * sizeof(bk_node *));
    node->linked = false;
    release(node);
}

static int by_path(const void *a, const void *b)
{
    return strcmp((*(bk_node *const *)a)->path, (*(bk_node *const *)b)->path);
}

sluice_status bk_tree_move(bk_tree *tree, const char *from, const char *to, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    size_t length = strlen(from);

    for (size_t i = bk_tree_seek(tree, from); i < tree->count; i++) {
        bk_node *node = tree->nodes[i];
        char *moved;
        if (strncmp(node->path, from, length) != 0)
            break;
        if (node->path[length] != '\0' && node->path[length] != '/')
            continue;
        if (asprintf(&moved, "%s%s", to, node->path + length) < 0) {
            status = pf_fail_memory(err);
            break;
        }
        free(node->path);
        node->path = moved;
    }
    qsort(tree->nodes, tree->count, sizeof(bk_node *), by_path);
    return status;
}

/* `node` takes the content of `newer`, which is left with what is to be freed. */
static void take_content(bk_node *node, bk_node *newer)
{
    if (bk_node_is_private(node))
        return;
    if (memcmp(&node->image, &newer->image, sizeof node->image) != 0) {
        free(node->loaded);
        node->loaded = NULL;
    }
    bk_node_drop_pages(node);
    node->size = newer->size;
    node->image = newer->image;
    node->pages = newer->pages;
    node->page_count = newer->page_count;
    newer->pages = NULL;
    newer->page_count = 0;
}

void bk_tree_replace(bk_tree *tree, bk_tree *next)
{
    for (size_t i = 0; i < tree->count; i++) {
        bk_node *node = tree->nodes[i];
        size_t at = bk_tree_seek(next, node->path);
        if (at == next->count || next->nodes[at]->inode != node->inode || by_path(&next->nodes[at], &node) != 0)
            continue;
        take_content(node, next->nodes[at]);
        tree->nodes[i] = next->nodes[at];
        next->nodes[at] = node;
    }
    bk_tree_free(tree);
    *tree = *next;
    *next = (bk_tree){0};
}

void bk_tree_free(bk_tree *tree)
{
    for (size_t i = 0; i < tree->count; i++) {
        tree->nodes[i]->linked = false;
        release(tree->nodes[i]);
    }
    free(tree->nodes);
    *tree = (bk_tree){0};
}
