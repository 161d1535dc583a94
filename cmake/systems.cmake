# Which system builds which sources. Sets `foreign_sources` to patterns for those that this build leaves out.
# They are applied one by one, because CMake allows only nine groups in a pattern.
set(windows_only platform/windows/ coord/pool/no_workers cli/no_host)
set(linux_only
  host/ shm/ locks/latch "worker/(loop|pool_executor)" "coord/pool/(pool|cleanup|workers)[.]"
  "cli/(hosted|plot_hosted|delegate|cmd_(serve|host|tenant|token|top|jobs|ui))"
  "platform/(linux|net)/" "platform/s3/(s3|cache_|credential_)" "platform/process/(process|program|watch|terminal|line_editor)"
  "platform/volume/(volume_posix|preflight|notify|disk_usage)" "platform/files/(secret_file|user_tree)")
if(WIN32)
  set(foreign_sources ${linux_only})
else()
  set(foreign_sources ${windows_only})
endif()
