# Writes the source that holds the console's files: cmake -DFILES=/a.js,/b.css -DOUTPUT=... -P embed.cmake
string(REPLACE "," ";" paths "${FILES}")
file(WRITE ${OUTPUT}.new "#include \"clients/console/pages.h\"\n\n"
  "const std::vector<cfsgate::console::Page>& cfsgate::console::pages() {\n"
  "    static const std::vector<Page> all{\n")
foreach(path IN LISTS paths)
  get_filename_component(name ${path} NAME)
  file(READ ${path} text)
  file(APPEND ${OUTPUT}.new "{\"${name}\", R\"embedded(${text})embedded\"},\n")
endforeach()
file(APPEND ${OUTPUT}.new "    };\n    return all;\n}\n")
file(RENAME ${OUTPUT}.new ${OUTPUT})
