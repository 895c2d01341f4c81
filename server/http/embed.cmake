# cmake -DIN=FILE -DNAME=NAME -P embed.cmake writes the file as C, into NAME.c.
file(READ ${IN} hex HEX)
string(REGEX REPLACE "(..)" "0x\\1," bytes "${hex}")
string(REGEX REPLACE "(0x..,0x..,0x..,0x..,0x..,0x..,0x..,0x..,0x..,0x..,0x..,0x..,0x..,0x..,0x..,0x..,)"
       "\\1\n" bytes "${bytes}")
file(WRITE ${NAME}.c "extern const unsigned char ${NAME}[];\nextern const unsigned long ${NAME}_len;\n\
const unsigned char ${NAME}[] = {\n${bytes}\n};\n\
const unsigned long ${NAME}_len = sizeof ${NAME};\n")
