# Which system builds which sources. Sets `foreign_sources` to a pattern for those that this build leaves out.
set(windows_only platform/windows/ coord/pool/no_workers cli/no_host)
set(linux_only
  host/ shm/ locks/latch "worker/(loop|pool_executor)" "coord/pool/(pool|cleanup|workers)[.]"
  "cli/(hosted|plot_hosted|delegate|cmd_(serve|host|tenant|token|top|jobs|ui))"
  "platform/(linux|net)/" "platform/s3/(s3|cache_|credential_)" "platform/process/(process|program|watch|terminal|line_editor)"
  "platform/volume/(volume_posix|preflight|notify|disk_usage)" "platform/files/(secret_file|user_tree)")
if(WIN32)
  list(JOIN linux_only | foreign_sources)
else()
  list(JOIN windows_only | foreign_sources)
endif()
set(foreign_sources "^(${foreign_sources})")
