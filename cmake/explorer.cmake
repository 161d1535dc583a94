# The explorer's page is part of the program, with Cytoscape.js and CodeMirror if scripts/setup has fetched them.
set(cytoscape ${PROJECT_SOURCE_DIR}/build/cytoscape)
set(codemirror ${PROJECT_SOURCE_DIR}/build/codemirror)
file(GLOB page CONFIGURE_DEPENDS host/explorer/page/* ${cytoscape}/dist/cytoscape.min.js
  ${codemirror}/codemirror.js ${codemirror}/lib/codemirror.css)
list(FILTER page INCLUDE REGEX "[.](html|css|js|svg)$")
add_custom_command(OUTPUT explorer_files.c
  COMMAND ${CMAKE_COMMAND} "-Dfiles=${page}" -Doutput=explorer_files.c -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
  DEPENDS ${page} cmake/embed.cmake VERBATIM)
target_sources(sluice_host PRIVATE ${PROJECT_BINARY_DIR}/explorer_files.c)
