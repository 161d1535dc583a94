/*
 * next_dump FROM TO NODES NIGHT: the files of graph_files in the directory FROM, one night later, into TO.
 *
 * One row in 100 is new or changed. Of the nodes and edges, 0.75% get another score or weight. NODES / 400 nodes are new,
 * with five edges each, and those that the night before added are gone. The nodes below NODES always exist.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static uint64_t counter;

static uint64_t below(uint64_t bound)
{
    uint64_t value = counter += UINT64_C(0x9e3779b97f4a7c15);
    value = (value ^ (value >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    value = (value ^ (value >> 27)) * UINT64_C(0x94d049bb133111eb);
    return (value ^ (value >> 31)) % bound;
}

static FILE *open_file(const char *folder, const char *name, const char *mode)
{
    char path[4096];
    int length = snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = length > 0 && (size_t)length < sizeof path ? fopen(path, mode) : NULL;
    if (!file) {
        perror(path);
        exit(1);
    }
    return file;
}

/* Both the score and the weight end before the last comma. */
static bool write_next(char **folders, bool edges, uint64_t nodes, uint64_t night)
{
    const char *name = edges ? "edges.csv" : "nodes.csv";
    FILE *from = open_file(folders[0], name, "re"), *to = open_file(folders[1], name, "we");
    const uint64_t added = nodes / 400 + 1;
    char line[256];

    for (bool header = true; fgets(line, sizeof line, from); header = false) {
        char *digit = !header && below(400) < 3 ? strrchr(line, ',') : NULL;
        if (digit)
            digit[-1] = (char)('0' + (digit[-1] - '0' + 1) % 10);
        if (strtoull(line, NULL, 10) < nodes)
            (void)fputs(line, to);
    }
    for (uint64_t i = 0; i < added * (edges ? 5 : 1); i++)
        if (edges)
            (void)fprintf(to, "%" PRIu64 ",%" PRIu64 ",0.5,%" PRIu64 "\n", nodes + night * added + i / 5, below(nodes),
                          i);
        else
            (void)fprintf(to, "%" PRIu64 ",new,1,0.5,2025-01-01 00:00:00\n", nodes + night * added + i);
    const bool failed = ferror(from) || ferror(to);
    return (fclose(from) | fclose(to)) == 0 && !failed;
}

int main(int argc, char **argv)
{
    const uint64_t nodes = argc == 5 ? strtoull(argv[3], NULL, 10) : 0;

    if (nodes == 0) {
        (void)fputs("usage: next_dump FROM TO NODES NIGHT\n", stderr);
        return 2;
    }
    const uint64_t night = strtoull(argv[4], NULL, 10);
    counter = night << 40;
    if (write_next(argv + 1, false, nodes, night) && write_next(argv + 1, true, nodes, night))
        return 0;
    perror("next_dump");
    return 1;
}
