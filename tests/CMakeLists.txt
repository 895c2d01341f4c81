# A folder per layer or kind of test; each registers its tests with ctest. tests/run runs them all.
foreach(area rpc core sim scenarios raftlog server tls local rewrite looker login endpoint work upgrade load stalls fuzz lint planted lib libraries admin workers cluster security gateway)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${area}/CMakeLists.txt)
        add_subdirectory(${area})
    endif()
endforeach()
