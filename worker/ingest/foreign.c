/*
 * Recognizes the formats of foreign.h.
 */
#include "worker/ingest/foreign.h"
#include <string.h>
#include <strings.h>

#define BLANKS " \t\r\n"

static bool starts(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

/* The first line that is not blank and starts with none of `marks`. */
static const char *skip_comments(const char *text, const char *marks)
{
    while (*(text += strspn(text, BLANKS)) && strchr(marks, *text))
        text += strcspn(text, "\r\n");
    return text;
}

static bool is_xml(const char *head)
{
    head += strspn(head, BLANKS);
    return starts(head, "<?xml ") || starts(head, "<graphml") || starts(head, "<gexf") || starts(head, "<!--") ||
           starts(head, "<!DOCTYPE g") || starts(head, "<rdf:RDF");
}

static bool is_gml(const char *head)
{
    while (head = skip_comments(head, "#"), starts(head, "Creator") || starts(head, "Version"))
        head += strcspn(head, "\r\n");
    return starts(head, "graph") && head[5 + strspn(head + 5, BLANKS)] == '[';
}

/* Pajek ignores the text before the first section. After an open quote, a section would be part of a CSV field. */
static bool is_pajek(const char *head)
{
    head = skip_comments(head, "%#");
    if (starts(head, "*vertices") || starts(head, "*network"))
        return true;
    if (!strchr(head, '*'))
        return false;
    for (bool quoted = false; *head && !quoted; head = skip_comments(head, "%#")) {
        size_t counts = starts(head, "*vertices") ? strspn(head + 9, " \t0123456789") : 0;
        if (counts > 1 && strchr("\r\n", head[9 + counts]))
            return true;
        for (; !strchr("\r\n", *head); head++)
            quoted ^= *head == '"';
    }
    return false;
}

/* Infomap needs no *Vertices. */
static bool is_infomap(const char *head)
{
    static const char *const sections[] = {"*edges", "*arcs",       "*links", "*bipartite",
                                           "*intra", "*multilayer", "*states"};

    head = skip_comments(head, "%#");
    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++)
        if (starts(head, sections[i]))
            return strchr("\r\n", head[strlen(sections[i]) + strspn(head + strlen(sections[i]), " \t0123456789")]);
    return false;
}

static bool has_turtle_directive(const char *head)
{
    head = skip_comments(head, "#");
    const char *end = head + strcspn(head, "\r\n");
    while (end > head && strchr(BLANKS, end[-1]))
        end--;
    return starts(head, "@prefix ") || starts(head, "@base ") || (starts(head, "prefix ") && end[-1] == '>') ||
           (starts(head, "base <") && end[-1] == '>');
}

/* With tabs between the terms, it is also a table, and only its name or --format says otherwise. */
static bool starts_with_triple(const char *head)
{
    head = skip_comments(head, "#");
    const char *end = head + strcspn(head, "\r\n"), *second = head + strcspn(head, BLANKS);
    while (end > head && strchr(BLANKS, end[-1]))
        end--;
    return (*head == '<' || starts(head, "_:")) && starts(second, " <") && end[-1] == '.';
}

/* "p sp 3 2", after comments. */
static bool is_dimacs(const char *head)
{
    head = skip_comments(head, "c");
    if (strncmp(head, "p ", 2) != 0)
        return false;
    size_t kind = strspn(head + 2, "abcdefghijklmnopqrstuvwxyz"), counts = strspn(head + 2 + kind, " \t0123456789");
    return kind >= 2 && counts >= 4 && strchr("\r\n", head[2 + kind + counts]);
}

/* As NetworkX heads it: the command, the time and the graph's name. */
static bool is_adjacency_list(const char *head)
{
    return *head == '#' && starts(head + strcspn(head, "\n"), "\n# GMT ");
}

static bool is_dot(const char *head)
{
    head = skip_comments(head, "#/*");
    head += starts(head, "strict ") ? 7 : 0;
    head += starts(head, "digraph") ? 2 : 0;
    if (!starts(head, "graph") || !head[5] || !strchr(BLANKS "{", head[5]))
        return false;
    head += 5 + strspn(head + 5, BLANKS);
    head += *head == '"' ? 1 + strcspn(head + 1, "\"") : strcspn(head, BLANKS "{");
    return head[strspn(head, BLANKS "\"")] == '{';
}

static bool is_for_gephi(const char *head)
{
    return starts(head, "nodedef>") || starts(head, "(tlp ") ||
           (starts(head, "dl") && head[2] && strchr(BLANKS, head[2]) &&
            starts(head + 2 + strspn(head + 2, BLANKS), "n="));
}

static bool is_workbook(const char *head)
{
    return strncmp(head, "\xD0\xCF\x11\xE0", 4) == 0 || strncmp(head, "PK\3\4", 4) == 0;
}

static const struct foreign {
    const char *title;
    const char *format;     /* of a file that import reads; else NULL */
    const char *extensions; /* each between dots; those of other readable formats than RDF are in dialect.c */
    bool (*has_content)(const char *head);
    bool needs_both; /* else the extension or the content is enough */
    const char *hint;
} formats[] = {
    {"RDF (TriG)", NULL, ".trig.", NULL, false, WK_HINT_RDF("trig")},
    {"RDF (Notation3)", NULL, ".n3.", has_turtle_directive, true, WK_HINT_RDF("n3")},
    {"RDF (Turtle)", NULL, "", has_turtle_directive, false, WK_HINT_RDF("turtle")},
    {"N-Quads", "nquads", ".nq.nquads.", NULL, false, NULL},
    {"N-Triples", "ntriples", ".nt.ntriples.", starts_with_triple, false, NULL}, /* also published as .ttl */
    {"RDF (Turtle)", NULL, ".ttl.n3.", NULL, false, WK_HINT_RDF("turtle")},
    {"RDF/XML", NULL, ".rdf.", NULL, false, WK_HINT_RDF("xml")},
    {"RDF (JSON-LD)", NULL, ".jsonld.", NULL, false, WK_HINT_RDF("json-ld")},
    {"GraphML", "graphml", "", is_xml, false, NULL}, /* its reader tells the XML formats apart */
    {"GEXF", "gexf", "", NULL, false, NULL},
    {"GML", "gml", "", is_gml, false, NULL},
    {"Pajek", "pajek", "", is_pajek, false, NULL},
    {"a JSON graph", "json-graph", "", NULL, false, NULL},
    {"a DIMACS graph", NULL, ".dimacs.", is_dimacs, false,
     "convert it to Pajek: awk '/^p /{print \"*Vertices\",$3; print \"*Arcs\"} /^[ae] /{print $2,$3,$4}' FILE "
     ">graph.net"},
    {"an adjacency list", NULL, ".adjlist.adj.", is_adjacency_list, false,
     "convert it to GraphML: python3 -c 'import sys,networkx as n; n.write_graphml(n.read_adjlist(sys.argv[1],"
     "create_using=n.MultiDiGraph),\"graph.graphml\")' FILE (read_multiline_adjlist for that form)"},
    {"Graphviz DOT", NULL, "", is_dot, false,
     "convert it to GraphML, with pydot: python3 -c 'import sys,networkx as n; g=n.nx_pydot.read_dot(sys.argv[1]); "
     "g.graph.clear(); n.write_graphml(g,\"graph.graphml\")' FILE"},
    {"a GDF, Tulip or UCINET DL graph", NULL, "", is_for_gephi, false, "open it in Gephi, and export it as GEXF"},
    {"a spreadsheet workbook", NULL, ".xls.xlsx.xlsm.xlsb.ods.", is_workbook, true,
     "save each sheet as CSV, or install python-calamine with pip, and run: python3 -Wignore -c 'import "
     "csv,sys,python_calamine "
     "as p; b=p.load_workbook(sys.argv[1]); [csv.writer(open(n+\".csv\",\"x\",1,\"utf-8\",newline=\"\")).writerows("
     "[int(v) if type(v) is float and v%1==0 and abs(v)<1e18 else v for v in r] for r in "
     "b.get_sheet_by_name(n).to_python()) for n in b.sheet_names]' FILE"},
    {0},
};

/* Also before .gz or .zst. */
static bool has_extension(const char *name, const char *extensions)
{
    for (const char *at = extensions; at[0] && at[1]; at = strchr(at + 1, '.')) {
        size_t length = strcspn(at + 1, ".") + 1;
        for (const char *dot = name; (dot = strchr(dot, '.')); dot++)
            if (strncasecmp(dot, at, length) == 0 &&
                (!dot[length] || strcasecmp(dot + length, ".gz") == 0 || strcasecmp(dot + length, ".zst") == 0))
                return true;
    }
    return false;
}

static const struct foreign *find_graph_format(const char *format)
{
    for (const struct foreign *f = formats; f->title; f++)
        if (f->format && strcmp(f->format, format) == 0)
            return f;
    return NULL;
}

bool wk_is_graph_format(const char *format)
{
    return find_graph_format(format) != NULL;
}

bool wk_is_rdf_format(const char *format)
{
    return strcmp(format, "ntriples") == 0 || strcmp(format, "nquads") == 0;
}

sluice_status wk_require_table(const char *name, const wk_dialect *dialect, sluice_error *err)
{
    const struct foreign *f = find_graph_format(dialect->format);
    if (!f || dialect->infers)
        return SLUICE_OK;
    return pf_fail_private(err, SLUICE_USAGE, "a graph file needs `import`", "%s: %s needs `import`", name, f->title);
}

sluice_status wk_detect_foreign(const char *name, const char *head, wk_dialect *dialect, sluice_error *err)
{
    for (const struct foreign *f = formats; f->title && !dialect->delimiter_given; f++) {
        if (!(dialect->format_assumed || (f->format && dialect->infers && !wk_is_rdf_format(f->format))))
            continue;
        bool named = has_extension(name, f->extensions), content = f->has_content && f->has_content(head);
        content |= f->has_content == is_pajek && dialect->infers && !dialect->skip_lines && !dialect->comment &&
                   is_infomap(head);
        if (!(f->needs_both ? named && content : named || content))
            continue;
        if (f->format) {
            dialect->format = f->format;
            return wk_require_table(name, dialect, err);
        }
        (void)pf_fail_private(err, SLUICE_UNSUPPORTED_FORMAT, "an input has a format that is not read",
                              "%s:1: this is %s, which is not read", name, f->title);
        pf_hint(err, "%s", f->hint);
        return SLUICE_UNSUPPORTED_FORMAT;
    }
    return SLUICE_OK;
}
