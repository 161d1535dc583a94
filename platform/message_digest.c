/* See message_digest.h. As in digest.c, libcrypto is not called through EVP, which would read its configuration file. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "platform/message_digest.h"

static const uint8_t lengths[] = {16, 20, 32, 48, 64};

#ifdef _WIN32

#include "platform/windows/win32.h"
#include <bcrypt.h>

static bool compute(pf_digest_kind kind, const void *bytes, uint32_t length, uint8_t *digest)
{
    static const wchar_t *const names[] = {BCRYPT_MD5_ALGORITHM, BCRYPT_SHA1_ALGORITHM, BCRYPT_SHA256_ALGORITHM,
                                           BCRYPT_SHA384_ALGORITHM, BCRYPT_SHA512_ALGORITHM};
    BCRYPT_ALG_HANDLE algorithm;
    BCRYPT_HASH_HANDLE hash = NULL;
    if (!NT_SUCCESS(BCryptOpenAlgorithmProvider(&algorithm, names[kind], NULL, 0)))
        return false;
    const bool done = NT_SUCCESS(BCryptCreateHash(algorithm, &hash, NULL, 0, NULL, 0, 0)) &&
                      NT_SUCCESS(BCryptHashData(hash, (UCHAR *)(uintptr_t)bytes, length, 0)) &&
                      NT_SUCCESS(BCryptFinishHash(hash, digest, lengths[kind], 0));
    if (hash)
        (void)BCryptDestroyHash(hash);
    (void)BCryptCloseAlgorithmProvider(algorithm, 0);
    return done;
}

#else

#include <openssl/md5.h>
#include <openssl/sha.h>

#define DIGEST(name, context)                                                                                          \
    (name##_Init(context) && name##_Update(context, bytes, length) && name##_Final(digest, context))

static bool compute(pf_digest_kind kind, const void *bytes, uint32_t length, uint8_t *digest)
{
    union {
        MD5_CTX md5;
        SHA_CTX sha1;
        SHA256_CTX sha256;
        SHA512_CTX sha512;
    } state;
    switch (kind) {
    case PF_DIGEST_MD5:
        return DIGEST(MD5, &state.md5);
    case PF_DIGEST_SHA1:
        return DIGEST(SHA1, &state.sha1);
    case PF_DIGEST_SHA256:
        return DIGEST(SHA256, &state.sha256);
    case PF_DIGEST_SHA384:
        return DIGEST(SHA384, &state.sha512);
    case PF_DIGEST_SHA512:
        return DIGEST(SHA512, &state.sha512);
    }
    return false;
}

#endif

size_t pf_message_digest(pf_digest_kind kind, const void *bytes, uint32_t length, uint8_t ret_digest[PF_DIGEST_MAX])
{
    return compute(kind, bytes, length, ret_digest) ? lengths[kind] : 0;
}
