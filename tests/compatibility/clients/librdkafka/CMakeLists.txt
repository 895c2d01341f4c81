# The member of a group by librdkafka. This is a project of its own, and LIBRDKAFKA names the
# library's file.
cmake_minimum_required(VERSION 4.4)
project(client LANGUAGES C)
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
add_executable(client client.c)
target_compile_options(client PRIVATE -Wall -Wextra)
target_link_libraries(client PRIVATE ${LIBRDKAFKA})
