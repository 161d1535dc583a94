/* See platform/files/path.h. */
#include "platform/files/path.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

const pf_path_syntax pf_posix_paths = {.separators = "/", .forbidden = ""};
const pf_path_syntax pf_windows_paths = {
    .separators = "/\\", .forbidden = "<>:\"|?*", .has_drives = true, .reserves_names = true, .ignores_case = true};

const pf_path_syntax *pf_paths(void)
{
#if defined(_WIN32)
    return &pf_windows_paths;
#elif SLUICE_FAILPOINTS
    return getenv("SLUICE_TEST_WINDOWS_PATHS") ? &pf_windows_paths : &pf_posix_paths;
#else
    return &pf_posix_paths;
#endif
}

const char *pf_path_name_before(const char *path, const char *end)
{
    const pf_path_syntax *syntax = pf_paths();
    const char letter = (char)(path[0] | ('a' - 'A'));

    if (syntax->has_drives && end - path >= 2 && letter >= 'a' && letter <= 'z' && path[1] == ':')
        path += 2;
    while (end > path && !strchr(syntax->separators, end[-1]))
        end--;
    return end;
}

const char *pf_path_name(const char *path)
{
    return pf_path_name_before(path, path + strlen(path));
}

const char *pf_path_separator_before(const char *path, const char *name)
{
    return name > path && strchr(pf_paths()->separators, name[-1]) ? name - 1 : NULL;
}

void pf_path_use_slashes(char *path)
{
    const char *separators = pf_paths()->separators;

    for (char *at = strpbrk(path, separators); at; at = strpbrk(at + 1, separators))
        *at = '/';
}

static bool is_among(const char *text, size_t length, const char *const *words)
{
    for (; *words; words++)
        if (strlen(*words) == length && strncasecmp(text, *words, length) == 0)
            return true;
    return false;
}

/* An extension, and spaces before it, make no difference. */
static bool is_device(const char *name)
{
    static const char *const devices[] = {"CON", "PRN", "AUX", "NUL", "CONIN$", "CONOUT$", NULL};
    static const char *const ports[] = {"COM", "LPT", NULL};
    static const char *const superscripts[] = {"\xC2\xB9", "\xC2\xB2", "\xC2\xB3", NULL};
    size_t length = strcspn(name, ".");

    while (length > 0 && name[length - 1] == ' ')
        length--;
    if (length > 3 && is_among(name, 3, ports))
        return (length == 4 && name[3] >= '0' && name[3] <= '9') || is_among(name + 3, length - 3, superscripts);
    return is_among(name, length, devices);
}

bool pf_name_is_allowed(const pf_path_syntax *syntax, const char *name)
{
    if (!name[0] || strpbrk(name, syntax->separators) || strpbrk(name, syntax->forbidden))
        return false;
    return !syntax->reserves_names || !(strchr(". ", name[strlen(name) - 1]) || is_device(name));
}

sluice_status pf_path_check_new_directory(const char *path, sluice_error *err)
{
    if (strcmp(path, "-") != 0)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "- means a standard stream, but a directory is needed");
    pf_hint(err, "name a directory; for one of that name, write ./-");
    return SLUICE_USAGE;
}
